/** What a stream delivers to protocol adapters. Subscribers share the event objects, and so their encodings. */
import type { LogIndex, LogRun, PastMark, Platform, ServerCommand } from '@jwp/protocol'
import type { StreamFormat } from './stream.js'

export type StreamEvent = MessageBatch | { readonly command: ServerCommand; readonly run?: undefined }

/** Consecutive messages with the publisher, topic and retain mark of `run`. `MessageCodec` reads their bodies. */
export interface MessageBatch {
  readonly run: LogRun
  /** The log index of the first message. */
  readonly first: LogIndex
  readonly format: StreamFormat
  /** Undefined: live messages. */
  readonly past: PastMark | 'history' | 'job' | undefined
}

/** Runs an encoder at most once per event. The result is kept on the event, which is cheaper than a WeakMap. */
export function encodeOnce<Event extends StreamEvent, Encoded>(
  encode: (event: Event, platform: Platform) => Encoded,
): typeof encode {
  const key = Symbol()
  return (event, platform) => ((event as { [key]?: Encoded })[key] ??= encode(event, platform))
}
