/** The default for topics that no ACL rule matches, and for broadcasts: `open` allows, `closed` denies. */
export const accessPolicies = ['open', 'closed'] as const
export type AccessPolicy = (typeof accessPolicies)[number]
