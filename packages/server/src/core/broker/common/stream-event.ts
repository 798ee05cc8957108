/** What a stream delivers to protocol adapters. Subscribers share the event objects, and so their encodings. */
import type { LogIndex, LogRun, PastMark, Platform } from '@jwp/protocol'

/** Messages, or a `StreamNotice` as the default adapter has encoded it. */
export type StreamItem = MessageBatch | { readonly run?: undefined }

/** `positioned`: each message carries its log position (`confirmsDelivery`). */
export type StreamFormat = 'plain' | 'positioned'

/** Data counts as delivered once its connection has survived the socket write by this long. */
export const settledAfterMs = 1_000

/** Consecutive messages with the publisher, topic and retain mark of `run`. `MessageCodec` reads their bodies. */
export interface MessageBatch {
  readonly run: LogRun
  /** The log index of the first message. */
  readonly first: LogIndex
  readonly format: StreamFormat
  /** Where past messages come from, or undefined for live messages. */
  readonly past: PastMark | 'history' | 'job' | undefined
}

/** Runs an encoder at most once per event. The result is kept on the event, which is cheaper than a WeakMap. */
export function encodeOnce<Event extends StreamItem, Encoded>(
  encode: (event: Event, platform: Platform) => Encoded,
): typeof encode {
  const key = Symbol()
  return (event, platform) => ((event as { [key]?: Encoded })[key] ??= encode(event, platform))
}
