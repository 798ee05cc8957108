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
