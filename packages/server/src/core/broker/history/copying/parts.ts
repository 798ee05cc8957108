/** Exports a bounded part of an archived range, and imports it elsewhere. */
import { MalformedBytes, type LogIndex, type ServerMessageOf } from '@jwp/protocol'
import { batchesOf } from '../reading/archive-scan.js'
import { DamagedChunk, type Archive } from '../storage/archive.js'
import {
  chunkOf,
  cut,
  decodeSlices,
  lastOf,
  slicesAfter,
  type LooseChunk,
  type Slice,
} from '../storage/chunks.js'
import { later, origin } from '../loss/expiry-marks.js'
import { within, type Range } from '../storage/ranges.js'
import type { Skip, SkipOrigin, SkipTopics } from '../loss/skips.js'
import type { Chunk } from '../storage/store.js'
import type { ArchiveParts } from '../archive-parts.js'
import type { Loss } from '../loss/lost-topics.js'

export type Part = NonNullable<ServerMessageOf<'HISTORY_PART'>['part']>

/** Size limits for one transfer of history. It contains whole batches: as many as fit, and at least one. */
const maxBytes = 262_144
const maxChunks = 1_024
/** The widest range of log indexes in one transfer, since they are encoded as 32-bit offsets. */
const maxSpan = 2 ** 31
/** Beyond this many topics, losses are reported for all topics together. */
const maxMarks = 16_384

/**
 * Exports as much of the wanted history range as fits in one transfer, starting from its newest end. Returns undefined
 * if the archive lacks that end, or the data is damaged.
 */
export function exportPart(archive: Archive, wanted: Range, omit: ReadonlySet<string>): Part | undefined {
  let range = within(archive.coverage, [wanted]).at(-1)
  if (range?.to !== wanted.to) return undefined
  const taken: Chunk[] = []
  let [bytes, rows, rest] = [0, 0, range]
  const [next] = archive.store.ofEpoch(range.epoch, range.to)
  const newest = next !== undefined && next.batch.from < range.to ? next.batch.to : range.to
  for (const chunks of batchesOf(archive.store, range.epoch, newest, true)) {
    const { from, to, firstTimestamp } = chunks[0]!.batch
    if (to <= range.from) break
    const kept = chunks.filter((chunk) => !omit.has(chunk.topic) && archive.topics.counts(chunk))
    const isFirst = rows === 0
    bytes += kept.reduce((sum, { length }) => sum + length, 0)
    rows += chunks.length
    if (!isFirst && (bytes > maxBytes || rows > maxChunks || range.to - from > maxSpan)) {
      range = rest
      break
    }
    taken.push(...kept)
    rest = { ...range, from, fromTimestamp: firstTimestamp - 1 }
  }
  try {
    const chunks: Uint8Array[] = []
    let { fromTimestamp, toTimestamp } = range
    for (const chunk of taken.sort((a, b) => a.first - b.first)) {
      const inside = partOf(archive, chunk, range)
      if (inside === undefined) continue
      chunks.push(inside[1])
      fromTimestamp = Math.min(fromTimestamp, inside[0].firstTimestamp - 1)
      toTimestamp = Math.max(toTimestamp, inside[0].lastTimestamp)
    }
    archive.assertIntact()
    return { ...lossesIn(archive, { ...range, fromTimestamp, toTimestamp }), chunks }
  } catch (error) {
    if (error instanceof DamagedChunk) return undefined
    throw error
  }
}

/** The chunk's messages in the range, if it has any. */
function partOf(archive: Archive, chunk: Chunk, { from, to }: Range): LooseChunk | undefined {
  const content = archive.readEncoded(chunk)
  if (content === undefined) return undefined
  if (chunk.first > from && chunk.last <= to) return [chunk, content]
  const slices = decodeSlices(content)
    .filter((slice) => slice.index <= to && lastOf(slice) > from)
    .map((it) => cut(it, Math.max(0, from + 1 - it.index), Math.min(it.run.count, to + 1 - it.index)))
  return slices.length === 0 ? undefined : chunkOf(slices)
}

/**
 * The loss records for a range. They are read together with its messages, since the source keeps evicting during a
 * copy.
 */
function lossesIn(archive: Archive, range: Range): Omit<Part, 'chunks'> {
  const removed: [string, Loss][] = []
  const forgotten = archive.forgotten.copy()
  let others = origin
  const removedReliable: [string, LogIndex][] = []
  for (const row of archive.topics.withRemovals) {
    const {
      topic,
      removedIndex: index,
      removedTimestamp: timestamp,
      removedReliableIndex,
      removedIn: intervals,
    } = row
    if (timestamp <= range.fromTimestamp) continue
    if (removed.length < maxMarks) {
      removed.push([topic, { index, timestamp, intervals }])
      if (removedReliableIndex < index) removedReliable.push([topic, removedReliableIndex])
    } else {
      others = later(others, { index, timestamp })
      forgotten.add(topic, { index, timestamp, intervals }, removedReliableIndex)
    }
  }
  const { rows } = archive.forgotten
  const tracked = forgotten.tracked.slice(0, maxMarks)
  const isInRange = ([epoch, index]: Skip | SkipOrigin | SkipTopics): boolean =>
    epoch === range.epoch && index > range.from && index <= range.to
  const skipOrigins = archive.skips.origins
    .filter(isInRange)
    .map(([, index, ranges]) => [index, ranges] as const)
  const skipTopics = archive.skips.topics
    .filter(isInRange)
    .map(([, index, topics]) => [index, topics] as const)
  return {
    range,
    removed,
    forgotten: [['', origin] as const, ...rows].map(([policy, at]) => [policy, later(at, others)]),
    ...(tracked.length > 0 && { tracked }),
    ...(removedReliable.length > 0 && { removedReliable }),
    byName: forgotten.byName,
    untracked: Math.max(archive.untracked, others.timestamp),
    skips: archive.skips.rows
      .filter(isInRange)
      .map(([, index, publisher, from, to]) => ({ index, publisher, from, to })),
    ...(skipOrigins.length > 0 && { skipOrigins }),
    ...(skipTopics.length > 0 && { skipTopics }),
    ages: archive.ages.marks,
  }
}

/** The part's chunks; undefined unless it is a valid answer to a request for `wanted`. */
export function chunksIn({ range, chunks }: Part, wanted: Range): LooseChunk[] | undefined {
  const { epoch, from, to } = range
  if (epoch !== wanted.epoch || to !== wanted.to || from < wanted.from || from >= to) return undefined
  const newest = new Map<string | undefined, Slice>()
  const isValid = (slice: Slice, topic: string | undefined): boolean => {
    const { run, index } = slice
    const before = newest.get(topic)
    newest.set(topic, slice)
    return (
      run.kind === 'activity' &&
      run.epoch === epoch &&
      run.topic === topic &&
      Number.isSafeInteger(index) &&
      index > (before === undefined ? from : lastOf(before)) &&
      lastOf(slice) <= to &&
      run.firstTimestamp > (before?.run.lastTimestamp ?? range.fromTimestamp) &&
      run.lastTimestamp <= range.toTimestamp
    )
  }
  try {
    const valid: LooseChunk[] = []
    for (const content of chunks) {
      const slices = decodeSlices(content)
      const topic = slices[0]?.run.topic
      if (slices.length === 0 || !slices.every((slice) => isValid(slice, topic))) return undefined
      valid.push(chunkOf(slices, content))
    }
    return valid
  } catch (error) {
    if (error instanceof MalformedBytes || error instanceof RangeError) return undefined
    throw error
  }
}

/** Stages a copied part for writing. Its range must not be in the archive yet. */
export function importPart(
  { archive, log, policies }: ArchiveParts,
  part: Part,
  chunks: readonly LooseChunk[],
): void {
  const { epoch, to, toTimestamp } = part.range
  const kept = chunks.flatMap(([chunk, content]): LooseChunk[] => {
    const purgedUpTo = policies.purgedUpTo(chunk.topic || undefined)
    if (purgedUpTo < chunk.firstTimestamp) return [[chunk, content]]
    const slices = slicesAfter(decodeSlices(content), purgedUpTo)
    return slices.length === 0 ? [] : [chunkOf(slices)]
  })
  archive.add(part.range, kept)
  archive.isImporting = true
  const end = { index: log.epochAt(to) === epoch ? to : 0, timestamp: toTimestamp }
  const reliable = new Map(part.removedReliable)
  for (const [topic, { index, timestamp, intervals }] of part.removed)
    archive.topics.markRemoved(
      topic,
      { index: Math.min(index, end.index), timestamp: Math.min(timestamp, end.timestamp), intervals },
      Math.min(reliable.get(topic) ?? index, index, end.index),
    )
  archive.forgotten.merge(part.forgotten, part.tracked, end, part.byName)
  archive.untracked = Math.max(archive.untracked, Math.min(part.untracked, toTimestamp))
  archive.skips.add(
    part.skips.map((skip) => [epoch, skip.index, skip.publisher, skip.from, skip.to]),
    part.skipOrigins?.map((origin) => [epoch, ...origin]),
    part.skipTopics?.map((topics) => [epoch, ...topics]),
  )
  archive.ages.add(part.ages.filter(([upTo]) => upTo <= log.lastTimestamp))
}
