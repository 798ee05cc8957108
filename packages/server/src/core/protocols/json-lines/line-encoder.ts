/** Encodes stream events as JSON lines. Stored messages are not copied or parsed. */
import { commandLine, firstMemberAt, openLine, placesAfter, topicAfter, type Platform } from '@jwp/protocol'
import { encodeOnce, type MessageBatch } from '../../broker/common/stream-event.js'
import { openingWith } from '../retain-mark.js'
import type { StreamEvent } from './json-output.js'

/** @returns chunks whose concatenation is the lines */
export function encodeJsonLines(events: readonly StreamEvent[], platform: Platform): Uint8Array[] {
  const chunks: Uint8Array[] = []
  for (const event of events)
    // Only live events are shared between deliveries.
    if (event.run !== undefined && event.past !== undefined) addLines(chunks, event, platform)
    else for (const chunk of chunksOf(event, platform)) chunks.push(chunk)
  return chunks
}

const chunksOf = encodeOnce((event: StreamEvent, platform): Uint8Array[] => {
  if (event.run === undefined) return [platform.encodeUtf8(commandLine(event.command))]
  if (event.format === 'plain' && event.run.topic === undefined) return [event.run.bodies]
  return addLines([], event, platform)
})

function addLines(chunks: Uint8Array[], batch: MessageBatch, platform: Platform): Uint8Array[] {
  const { run, first, format, past } = batch
  const ending = format === 'plain' ? endingOf(batch, platform) : undefined
  const positionOf = ending === undefined ? placesAfter(run, past) : undefined
  const opening = format === 'plain' ? undefined : run.retain && platform.encodeUtf8(openingWith(run.retain))
  for (let k = 0; k < run.count; k++) {
    if (opening === undefined) chunks.push(openLine(run, k))
    else chunks.push(opening, openLine(run, k).subarray(firstMemberAt))
    chunks.push(ending ?? platform.encodeUtf8(positionOf!(k, first + k)))
  }
  return chunks
}

const maxReplayEndings = 1_024
/** Cached line endings by topic. A replay of interleaved topics needs one for every message. */
const replayEndings = new Map<string | undefined, Uint8Array>()

function endingOf({ run: { topic }, past }: MessageBatch, platform: Platform): Uint8Array {
  if (past !== 'replayed') return platform.encodeUtf8(topicAfter(topic, past))
  let ending = replayEndings.get(topic)
  if (ending === undefined) {
    if (replayEndings.size === maxReplayEndings) replayEndings.clear()
    // A copy, since the platform may return a part of a larger buffer.
    replayEndings.set(topic, (ending = new Uint8Array(platform.encodeUtf8(topicAfter(topic, past)))))
  }
  return ending
}
