/**
 * What a stream delivers: commands and batches of messages. Each event is encoded as JSON lines once, here, so that all
 * TCP and WebSocket subscribers share the bytes. Other adapters read `command` or `messages`.
 */
import {
  commandLine,
  placesAfter,
  topicAfter,
  type LinePosition,
  type LogIndex,
  type LogRun,
  type PastMark,
  type Platform,
  type ServerCommand,
} from '@jwp/protocol'
import type { StreamFormat } from './stream.js'

type Utf8 = Pick<Platform, 'encodeUtf8' | 'decodeUtf8'>

export interface StreamEvent {
  readonly lines: readonly Uint8Array[]
  /** Number of messages; 0 for a command. */
  readonly count: number
  readonly command?: ServerCommand
  /** Built on demand. `json` is the ACTIVITY_BROADCAST with its position, without a newline. */
  messages?(): Iterable<{ readonly position: LinePosition; readonly json: string }>
}

export function commandEvent(command: ServerCommand, utf8: Pick<Utf8, 'encodeUtf8'>): StreamEvent {
  return { lines: [utf8.encodeUtf8(commandLine(command))], count: 0, command }
}

export class MessageBatch implements StreamEvent {
  readonly lines: Uint8Array[]
  readonly count: number

  /** @param first log index of the first message */
  constructor(
    private readonly run: LogRun,
    private readonly first: LogIndex,
    format: StreamFormat,
    private readonly utf8: Utf8,
    private readonly past?: PastMark,
  ) {
    this.count = run.count
    const isAsStored = format === 'plain' && run.topic === undefined && past === undefined
    this.lines = isAsStored ? [run.bodies] : []
    if (isAsStored) return
    const ending = format === 'plain' ? utf8.encodeUtf8(topicAfter(run.topic, past)) : undefined
    const placeOf = ending === undefined ? placesAfter(run, past) : undefined
    for (let k = 0; k < run.count; k++)
      this.lines.push(openLine(run, k), ending ?? utf8.encodeUtf8(placeOf!(k, first + k)))
  }

  *messages(): Generator<{ position: LinePosition; json: string }> {
    const { run, first, utf8, past } = this
    const { epoch, publisher, firstN } = run
    const placeOf = placesAfter(run, past)
    for (let k = 0; k < run.count; k++)
      yield {
        position: { epoch, index: first + k, publisher, n: firstN + k, ...(past && { past }) },
        json: utf8.decodeUtf8(openLine(run, k)) + placeOf(k, first + k).trimEnd(),
      }
  }
}

/** The stored line without its final "}\n", so that the topic and position can follow. */
const openLine = (run: LogRun, k: number): Uint8Array =>
  run.bytes.subarray(run.bodyStart(k), run.ends[k]! - 2)
