/** The values of the options that choose a policy. */

/** The default for topics that no ACL rule matches, and for broadcasts: `open` allows, `closed` denies. */
export const accessPolicies = ['open', 'closed'] as const
export type AccessPolicy = (typeof accessPolicies)[number]

/**
 * When a cluster raises its feature level (`levels.ts` in the protocol), which excludes older software.
 *
 * - `needed`: when a feature first needs it, unless the cluster has ever had a server that does not support it.
 *   `auto` and `newest` include this.
 * - `keep`: only on an operator's command.
 * - `auto`: once all servers have supported it for a while.
 * - `newest`: as soon as all servers support it. For clusters that never have older servers.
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
