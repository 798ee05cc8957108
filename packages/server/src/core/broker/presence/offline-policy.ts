/**
 * What a returning user receives at login.
 *
 * - `missed`: undelivered messages sent while the user was connected.
 * - `all`: also those sent while the user was offline.
 * - `none`: only new messages.
 */
export const offlinePolicies = ['missed', 'all', 'none'] as const
export type OfflinePolicy = (typeof offlinePolicies)[number]
