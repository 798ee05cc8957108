/** Types and helpers for a single connection attempt, independent of the protocol. */

/** Why a connection attempt failed. `refused` means that nothing listens on the port, so the process is dead. */
export type DialFailure = 'refused' | 'unreachable'

export interface DialAttempt {
  /** Cancels the attempt, after which no callback is called. A connection that has already opened stays open. */
  cancel(): void
}

/** Reports an invalid target asynchronously, like any other dial failure. */
export function failLater(
  outcome: { onFailure(why: DialFailure, info: string): void },
  info: string,
): DialAttempt {
  const report = setImmediate(() => {
    outcome.onFailure('unreachable', info)
  })
  return {
    cancel: () => {
      clearImmediate(report)
    },
  }
}
