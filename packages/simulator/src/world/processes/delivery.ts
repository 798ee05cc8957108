/** A message as delivered to a client with the `resume` feature, after deduplication. */
import type { Epoch, LogIndex, PublisherId, Timestamp } from '@jwp/protocol'

export interface Delivery {
  readonly publisher: PublisherId
  readonly n: number
  readonly epoch: Epoch
  readonly index: LogIndex
  readonly timestamp: Timestamp
  readonly text: string
  /** The topic, or undefined for a broadcast. */
  readonly topic?: string | undefined
}
