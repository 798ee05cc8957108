/** The times by which the rehearsal's audit judges. */

/** The longest wait for a connection, an acknowledgement or a delivery, by the state of the client's server. */
export const longestWaitMs = { healthy: 10_000, failed: 30_000 } as const

/** What was sent this shortly before a fault may still have been on its way. */
export const inFlightMs = 2_000

/** A busy client or balancer may take this long to notice a closed socket, or a server that has failed. */
export const noticeMs = 5_000

/** The two sides of a partition have merged this long after its end. */
export const mergeMs = 10_000

/** The longest time without a commit: when one server fails, when its host takes etcd along, and after an outage. */
export const longestStallMs = { server: 3_000, host: 4_000, outage: 10_000 } as const

/** The servers' `--disk-timeout`. */
export const diskTimeoutMs = 5_000

/** A partition of this length only delays messages. */
export const briefMs = 1_150

/** A publisher that uses the library tries another server after this time without a commit. */
export const libraryPatienceMs = 5_000

/** MQTT.js pings at this interval. */
export const keepAliveMs = 60_000

/** The servers' `--mqtt-will-grace`. */
export const willGraceMs = 10_000

/** The cluster holds back the wills of a silent server's clients for this long. */
export const willsHeldMs = 3 * willGraceMs

/** A timestamp may be this much older than the moment at which its message was ordered. */
export const timestampAgeMs = 250

/** The grace period that the members of the room ask for. */
export const roomGraceMs = 10_000
