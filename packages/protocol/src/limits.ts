/** Bounds on what others may make us hold. Each is checked before the memory is taken. */

/** Longest line of a client, in bytes. Raise it for bigger activities; each connection may hold one such line. */
export const maxLineBytes = 1_048_576
/**
 * Longest line that readers of activities take, in bytes: what one client may publish, and what servers add to it and
 * escape in it. Raise it only together with what clients in other languages take.
 */
export const maxFinishedLineBytes = 2_097_152
/** Longest frame between servers, in bytes. Above the largest batch that we send ourselves. */
export const maxFrameBytes = 33_554_432
/** Bodies that one LOG or UP carries before it is split, in bytes. */
export const maxBatchBytes = 1_048_576
/** Entries that one LOG or UP carries before it is split. */
export const maxBatchEntries = 4_096
/** Deepest nesting of a client's JSON: the parser's own stack is the scarce thing. */
export const maxJsonDepth = 128
/** Bytes of UTF-8. */
export const maxUsernameBytes = 128
export const maxSecretBytes = 1_024
/** Of a token that a client logs in with. A JWT with 200 group ids has about 11 kB. */
export const maxTokenBytes = 65_536
/** Rules that come with one login. Each is looked at for each message of that session, or to it. */
export const maxSessionRules = 256
/** Of a topic, and of a filter, in bytes of UTF-8. */
export const maxTopicBytes = 512
/** Levels of a topic, and of a filter. */
export const maxTopicLevels = 32
/** Filters that one client may have. Raise it for clients with many topics; each costs a server some 200 bytes. */
export const maxFilters = 1_024
/** Of a device's name, in bytes of UTF-8. */
export const maxDeviceBytes = 64
/** Devices with names that one user may have. Raise it for users with many; each is a row in every server's tables. */
export const maxDevicesPerUser = 16
/** Filters of one device that outlive its connections. Raise: longer rows in every server's tables. */
export const maxDurableFilters = 256
/** Characters of a server's name: longer ones no peer takes. */
export const maxServerNameLength = 256
/** Characters of a host: with a port behind it, it must be good as a name. No host that exists has more than 253. */
export const maxHostLength = maxServerNameLength - ':65535'.length
/** Of salts and verifiers; ours have 32 and 64 digits. */
export const maxHexDigits = 1_024
/** Salts that one LOGIN_DENIED carries: more than one only while trees that both registered the name become one. */
export const maxOfferedSalts = 4
/** How far ahead of the gap a session's message ids may run. */
export const maxIdWindow = 1_000
/** Addresses that a server remembers outside path and heirs. */
export const maxContacts = 64
/** Addresses that REPORT and SOME carry. */
export const maxSampledMembers = 48
/** Least loaded servers that LOADS carries. */
export const maxAnnouncedLoads = 8
/** Of a client's `holder`. */
export const maxHolderLength = 64
/** Servers with users that one branch answers a roll call for. */
export const maxHomes = 100_000
/** Addresses outside the tree that REPORT passes up. */
export const maxReportedStrangers = 4
/**
 * Accepted links that have not shown this server's secret yet. The oldest are closed first, since a peer that knows
 * the secret shows it at once.
 */
export const maxUnprovedLinks = 1_024
/** How long one of them may last, in milliseconds. */
export const unprovedLinkLimitMs = 5_000
/** A connection that has said nothing for this long is closed, in milliseconds. */
export const firstByteTimeoutMs = 60_000

/** Rows of one table that a part of a snapshot carries, at most. */
export const maxSnapshotRows = 4_096
/** Rows of all parts of a snapshot, in bytes of memory, roughly: some 1.4 million users. Raise: a parent can make us hold more. */
export const maxSnapshotBytes = 536_870_912

/** Places of dropped log entries that were no activities, as a server remembers them and a snapshot carries them. */
export const maxRememberedOthers = 100_000

/** Rules about who may publish and read what. Raise: more to go through where a client reads a topic for the first time. */
export const maxAccessRules = 4_096

/** Of one rule: servers whose changes of it are remembered. */
export const maxMarksPerRule = 64

/** The same of an account, which there are many more of. Raise: changes that servers made apart are told in order for longer. */
export const maxMarksPerAccount = 8
/** Connections of one user that an operator ends at once. */
export const maxKickedConnections = 1_000
/** Of an operator's name, and of the reason that a user is told, in characters. */
export const maxOperatorWordsLength = 200
/** Changes by operators that are remembered beyond the log. Raise: more rows at every server. */
export const maxAuditRows = 1_000
/** Of one name: accounts that were deleted, as its next registration remembers them. */
export const maxDeletedPerName = 8

/** Messages on a page of history. */
export const defaultHistoryLimit = 50
export const maxHistoryLimit = 1_000
