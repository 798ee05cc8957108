/**
 * When a network comes to a new level (`levels.ts` in the protocol), which older software cannot follow.
 *
 * - `needed`: when a feature first needs it, unless the cluster has ever had a server that does not speak it.
 *   `auto` and `newest` include this.
 * - `keep`: when an operator says so.
 * - `auto`: by itself, once all servers have spoken it for a while.
 * - `newest`: as soon as all servers speak it. For a network that never has older ones.
 */
export const levelPolicies = ['needed', 'keep', 'auto', 'newest'] as const
export type LevelPolicy = (typeof levelPolicies)[number]
