/** The lines that readers get of a run of activities. */
import {
  placesAfter,
  topicAfter,
  type LogIndex,
  type LogRun,
  type PastMark,
  type Platform,
} from '@jwp/protocol'
import type { StreamFormat } from './stream.js'

/**
 * Finished lines end in "}\n": the topic, and the place if it is asked for, go in before that.
 * @param first index of the first of them
 * @param past why they come although they are not new
 */
export function linesOf(
  run: LogRun,
  first: LogIndex,
  format: StreamFormat,
  { encodeUtf8 }: Pick<Platform, 'encodeUtf8'>,
  past?: PastMark,
): Uint8Array[] {
  if (format === 'plain' && run.topic === undefined && past === undefined) return [run.bodies]
  const ending = format === 'plain' ? encodeUtf8(topicAfter(run.topic, past)) : undefined
  const placeOf = ending === undefined ? placesAfter(run, past) : undefined
  const lines: Uint8Array[] = []
  for (let k = 0; k < run.count; k++) {
    lines.push(run.bytes.subarray(run.bodyStart(k), run.ends[k]! - 2))
    lines.push(ending ?? encodeUtf8(placeOf!(k, first + k)))
  }
  return lines
}
