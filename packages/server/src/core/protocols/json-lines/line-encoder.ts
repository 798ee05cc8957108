/** Encodes stream events as JSON lines. Stored messages are not copied or parsed. */
import { commandLine, openLine, placesAfter, topicAfter, type Platform } from '@jwp/protocol'
import { encodeOnce, type StreamEvent } from '../../broker/delivery/stream-event.js'

const chunksOf = encodeOnce((event: StreamEvent, platform): Uint8Array[] => {
  if (event.run === undefined) return [platform.encodeUtf8(commandLine(event.command))]
  const { run, first, format, past } = event
  if (format === 'plain' && run.topic === undefined && past === undefined) return [run.bodies]
  const ending = format === 'plain' ? platform.encodeUtf8(topicAfter(run.topic, past)) : undefined
  const positionOf = ending === undefined ? placesAfter(run, past) : undefined
  const chunks: Uint8Array[] = []
  for (let k = 0; k < run.count; k++)
    chunks.push(openLine(run, k), ending ?? platform.encodeUtf8(positionOf!(k, first + k)))
  return chunks
})

/** @returns chunks whose concatenation is the lines */
export function encodeJsonLines(events: readonly StreamEvent[], platform: Platform): Uint8Array[] {
  const chunks: Uint8Array[] = []
  for (const event of events) for (const chunk of chunksOf(event, platform)) chunks.push(chunk)
  return chunks
}
