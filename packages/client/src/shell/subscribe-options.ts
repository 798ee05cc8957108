/** The options of `connection.subscribe`. */
import { unixMsOfTimestamp, type Epoch, type ReplayStart } from '@jwp/protocol'
import { parseCursor } from '@jwp/protocol/internal'

/** Where the replay of past messages starts. */
export type PastStart =
  /** The last N matching messages. */
  | { readonly last: number }
  /** Messages from this time on; a number is Unix milliseconds. */
  | { readonly time: Date | number }
  /** Messages after the cursor of a message, a receipt or a page. */
  | { readonly cursor: string }
  /** Messages after this log position. A received `Broadcast` can be passed. */
  | { readonly epoch: string; readonly index: number }

export interface SubscribeOptions {
  readonly durable?: boolean
  readonly from?: PastStart
  readonly removals?: boolean
  readonly signal?: AbortSignal | undefined
}

/** Converts a validated start to its wire format. */
export function replayStartFrom(from: PastStart | undefined): ReplayStart | undefined {
  if (from === undefined) return undefined
  if ('last' in from) return { last: from.last }
  // A `Broadcast` also has a time and a cursor, but its log position is more precise.
  if ('epoch' in from) return { epoch: from.epoch as Epoch, index: from.index }
  if ('cursor' in from)
    return { time: unixMsOfTimestamp(parseCursor(from.cursor)!.timestamp), cursor: from.cursor }
  return { time: from.time instanceof Date ? from.time.getTime() : from.time }
}
