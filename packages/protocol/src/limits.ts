/** Limits on the memory that peers can make a process use. Each is checked before allocating. */

/** Longest line of a client, in bytes. Raise it for bigger activities; each connection may hold one such line. */
export const maxLineBytes = 1_048_576
/**
 * The longest line that subscribers must accept, in bytes: a published line plus what servers add and escape. Raise it
 * only together with the limit of clients in other languages. They may skip longer lines, which hold MQTT messages.
 */
export const maxFinishedLineBytes = 2_097_152
/** Longest frame between servers, in bytes. Above the largest batch that we send ourselves. */
export const maxFrameBytes = 33_554_432
/** The most bytes of entry bodies in one replication message (LOG or UP). Larger batches are split. */
export const maxBatchBytes = 1_048_576
/** The most entries in one replication message (LOG or UP). Larger batches are split. */
export const maxBatchEntries = 4_096
/** The deepest nesting allowed in a client's JSON, to bound the parser's stack. */
export const maxJsonDepth = 128
/** The longest username and password, in bytes of UTF-8. */
export const maxUsernameBytes = 128
export const maxSecretBytes = 1_024
/** The longest login token. A JWT with 200 group ids has about 11 kB. */
export const maxTokenBytes = 65_536
/** The most ACL rules per login. Each is checked for every message that the session sends or receives. */
export const maxSessionRules = 256
/** The longest topic or filter, in bytes of UTF-8. */
export const maxTopicBytes = 512
/** The most levels in a topic or filter. */
export const maxTopicLevels = 32
/** Filters that one client may have. Raise it for clients with many topics; each costs a server some 200 bytes. */
export const maxFilters = 1_024
/** The longest device name, in bytes of UTF-8. */
export const maxDeviceBytes = 64
/**
 * The maximum number of named devices per user. Raising it costs memory, since every server stores each device's state.
 */
export const maxDevicesPerUser = 16
/** The most durable filters per device. A higher value means longer rows in every server's tables. */
export const maxDurableFilters = 256
/** The longest server name that peers accept, in characters. */
export const maxServerNameLength = 256
/** The longest host, so that `host:port` is a valid server name. No real host has more than 253 characters. */
export const maxHostLength = maxServerNameLength - ':65535'.length
/** The longest salt or verifier. JWP's own have 32 and 64 digits. */
export const maxHexDigits = 1_024
/** The most salts in one LOGIN_DENIED. There are several only during a merge of trees that both registered the name. */
export const maxOfferedSalts = 4
/** How far a session's message ids may run ahead of the first missing one. */
export const maxIdWindow = 1_000
/** The most addresses that a server remembers besides its ancestors and the root's possible successors. */
export const maxContacts = 64
/** The most server addresses in one membership sample (a REPORT or SOME message). */
export const maxSampledMembers = 48
/** How many of the least loaded servers a LOADS message lists. */
export const maxAnnouncedLoads = 8
/** The longest `holder` id in a LOGIN. */
export const maxHolderLength = 64
/** The most servers in one ROLL_ANSWER, the message that lists which servers of a subtree have connected users. */
export const maxHomes = 100_000
/** The most addresses of servers outside the tree that a child reports to its parent. */
export const maxReportedStrangers = 4
/**
 * Accepted links that have not shown this server's secret yet. The oldest are closed first, since a peer that knows
 * the secret shows it at once.
 */
export const maxUnprovedLinks = 1_024
/** How long an accepted link may stay unauthenticated, in milliseconds. */
export const unprovedLinkLimitMs = 5_000
/** A connection that has said nothing for this long is closed, in milliseconds. */
export const firstByteTimeoutMs = 60_000

/** The maximum number of rows per table in one message of a snapshot transfer. */
export const maxSnapshotRows = 4_096
/**
 * The approximate memory limit for all rows of a snapshot: some 1.4 million users. It bounds what a parent can make a
 * child hold.
 */
export const maxSnapshotBytes = 536_870_912

/** The most indexes of dropped non-activity entries that a server remembers and a snapshot carries. */
export const maxRememberedOthers = 100_000

/** The most ACL rules. A higher value slows down a client's first read of each topic. */
export const maxAccessRules = 4_096

/** The most servers in the version vector of one ACL rule. */
export const maxMarksPerRule = 64

/**
 * The most servers in the version vector of one account. The limit is low because accounts are numerous. A higher one
 * would track the order of changes from more servers.
 */
export const maxMarksPerAccount = 8
/** The most connections of one user that a single kick closes. */
export const maxKickedConnections = 1_000
/** The longest operator name, or reason shown to a user, in characters. */
export const maxOperatorWordsLength = 200
/** The most operator changes in the audit table, which every server stores. */
export const maxAuditRows = 1_000
/** The most deleted accounts that a new registration of the same name lists. */
export const maxDeletedPerName = 8

/** The default number of messages on a page of history. */
export const defaultHistoryLimit = 50
export const maxHistoryLimit = 1_000
