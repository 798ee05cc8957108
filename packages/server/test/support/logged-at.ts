import { newestLevel } from '@jwp/protocol'

/** The cluster's level for a table whose entries were all logged at this level. */
export const loggedAt = (level = newestLevel) => ({ wasLoggedBelow: (other: number) => level < other })
