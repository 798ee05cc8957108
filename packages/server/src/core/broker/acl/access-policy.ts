/**
 * Who may publish and read a topic that no rule is about.
 *
 * - `open`: everybody.
 * - `closed`: nobody. The same holds for what has no topic.
 */
export const accessPolicies = ['open', 'closed'] as const
export type AccessPolicy = (typeof accessPolicies)[number]
