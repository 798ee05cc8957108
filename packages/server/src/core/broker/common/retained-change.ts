import type { RetainedRow, Timestamp } from '@jwp/protocol'

/** A topic's retained message as of its original timestamp. No `message`: it was cleared. */
export interface RetainedChange {
  readonly topic: string
  readonly timestamp: Timestamp
  readonly message?: Pick<RetainedRow, 'line' | 'n' | 'publisher'> | undefined
}

export interface UnmergedChanges {
  readonly hasUnmerged: boolean
  /**
   * Removes and returns the next local change of a retained message that a snapshot has overwritten, so that it can be
   * republished.
   */
  takeUnmerged(): RetainedChange | undefined
}
