/** The times by which the rehearsal's audit judges. */

/** The longest wait for a connection, an acknowledgement or a delivery, by the state of the client's server. */
export const longestWaitMs = { healthy: 10_000, failed: 30_000 } as const

/** What was sent this shortly before a fault may still have been on its way. */
export const inFlightMs = 2_000

/** A busy client or balancer may take this long to notice a closed socket, or a server that has failed. */
export const noticeMs = 5_000

/** The two sides of a partition have merged this long after its end. */
export const mergeMs = 10_000
