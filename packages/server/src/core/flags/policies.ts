/** The values of the options that choose a policy. */

/** The default for topics that no ACL rule matches, and for broadcasts: `open` allows, `closed` denies. */
export const accessPolicies = ['open', 'closed'] as const
export type AccessPolicy = (typeof accessPolicies)[number]

/**
 * When a cluster raises its feature level (`levels.ts` in the protocol), which excludes older software.
 * `keep` leaves that to an operator. With any other value, it rises once all servers support a higher one.
 */
export const levelPolicies = ['needed', 'keep', 'auto', 'newest'] as const
export type LevelPolicy = (typeof levelPolicies)[number]

/**
 * What a returning user receives at login.
 *
 * - `missed`: undelivered messages sent while the user was connected.
 * - `all`: also those sent while the user was offline.
 * - `none`: only new messages.
 */
export const offlinePolicies = ['missed', 'all', 'none'] as const
export type OfflinePolicy = (typeof offlinePolicies)[number]
