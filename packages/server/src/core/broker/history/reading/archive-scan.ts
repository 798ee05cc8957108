/** Scans the archived messages of one epoch, through the index that suits the query. */
import type { Epoch, LogIndex, Timestamp } from '@jwp/protocol'
import { firstWhere } from '../../common/first-where.js'
import type { Archive } from '../storage/archive.js'
import { bytesIn } from '../eviction/fair-shares.js'
import type { ListedBatch } from './recent-batches.js'
import { clip, merge, type Found, type Query } from './scan.js'
import type { Batch, Chunk, HistoryStore } from '../storage/store.js'
import type { TopicRow } from '../storage/topic-rows.js'

/**
 * Up to this many topics are read through the store's topic index, at one seek each. For more topics, whole batches are
 * scanned.
 */
const maxSeeks = 256

/** The archived topics that have messages for this query, or undefined if there are too many to read one by one. */
export function fewTopicsOf({ topics }: Archive, { selection }: Query): TopicRow[] | undefined {
  const rows = new Set<TopicRow>()
  for (const row of topics.matching(selection))
    if (row.count > 0 && rows.add(row).size > maxSeeks) return undefined
  return [...rows].filter(({ topic, newestTimestamp }) => selection.floorOf(topic) < newestTimestamp)
}

/** Whether a long scan of these topics is cheaper batch by batch. */
export const areMostOf = ({ topics }: Archive, rows: readonly TopicRow[] = []): boolean =>
  rows.length > 8 && 2 * bytesIn(rows) > topics.bytes

/** @throws DamagedChunk */
export function* scanEpoch(
  archive: Archive,
  epoch: Epoch,
  query: Query,
  topics: readonly TopicRow[] | undefined,
): Generator<Found> {
  const { store } = archive
  const oldest = batchFrom(store, epoch, query.afterIndex + 1)
  if (oldest === undefined) return
  const newest = batchFrom(store, epoch, query.beforeIndex - 1) ?? batchFrom(store, epoch, Infinity, true)!
  const bounded: Query = {
    ...query,
    afterTimestamp: Math.max(query.afterTimestamp, oldest.firstTimestamp - 1),
    beforeTimestamp: Math.min(query.beforeTimestamp, newest.lastTimestamp + 1),
  }
  if (bounded.afterTimestamp + 1 >= bounded.beforeTimestamp) return
  const isFromOldest = !query.isBackward && bounded.afterTimestamp < oldest.lastTimestamp
  if (topics === undefined) yield* scanBatches(archive, epoch, bounded, isFromOldest ? oldest : undefined)
  else
    yield* merge(
      topics.map(({ topic }) => scanChunks(archive, chunksOf(store, topic, epoch, bounded), bounded)),
      query.isBackward,
    )
}

/** The first batch with messages at or after this timestamp. */
export function batchAt(store: HistoryStore, epoch: Epoch, timestamp: Timestamp): Batch | undefined {
  let high = batchFrom(store, epoch, Infinity, true)
  if (high === undefined || high.lastTimestamp < timestamp) return undefined
  for (let [low, top] = [0, high.from]; low < top;) {
    const middle = Math.ceil((low + top) / 2)
    const batch: Batch = batchFrom(store, epoch, middle)!
    if (batch.lastTimestamp < timestamp) low = batch.to
    else [high, top] = [batch, Math.min(batch.from, middle - 1)]
  }
  return high
}

function batchFrom(store: HistoryStore, epoch: Epoch, to: LogIndex, isBackward = false): Batch | undefined {
  for (const { batch } of store.ofEpoch(epoch, Math.min(to, Number.MAX_SAFE_INTEGER), isBackward))
    return batch
  return undefined
}

function* chunksOf(store: HistoryStore, topic: string, epoch: Epoch, query: Query): Generator<Chunk> {
  const { isBackward, beforeTimestamp } = query
  const after = Math.max(query.afterTimestamp, query.selection.floorOf(topic))
  // Chunks are keyed by their end, so the newest one may reach beyond the query.
  for (const chunk of store.ofTopic(topic, isBackward ? beforeTimestamp : after + 1)) {
    const isOurs = chunk.batch.epoch === epoch
    if (isOurs && isAskedFor(chunk, query)) yield chunk
    if (chunk.lastTimestamp >= beforeTimestamp && (isOurs || !mayFollow(store, epoch, chunk))) break
  }
  if (!isBackward) return
  for (const chunk of store.ofTopic(topic, beforeTimestamp - 1, true)) {
    if (chunk.lastTimestamp <= after) return
    if (chunk.batch.epoch === epoch && isAskedFor(chunk, query)) yield chunk
  }
}

/** Whether `epoch` may have a chunk that ends no earlier than the given chunk, which is from another epoch. */
const mayFollow = (store: HistoryStore, epoch: Epoch, { lastTimestamp }: Chunk): boolean =>
  batchFrom(store, epoch, Infinity, true)!.lastTimestamp >= lastTimestamp

/** The chunks of each batch, in the order of `HistoryStore.ofEpoch`. */
export function* batchesOf(
  store: HistoryStore,
  epoch: Epoch,
  to: LogIndex,
  isBackward: boolean,
): Generator<Chunk[]> {
  let chunks: Chunk[] = []
  for (const chunk of store.ofEpoch(epoch, to, isBackward)) {
    if (chunks.length > 0 && chunks[0]!.batch.to !== chunk.batch.to) {
      yield chunks
      chunks = []
    }
    chunks.push(chunk)
  }
  if (chunks.length > 0) yield chunks
}

/** @param first the batch in which the scan begins, if that is known */
function* scanBatches(archive: Archive, epoch: Epoch, query: Query, first?: Batch): Generator<Found> {
  const { store } = archive
  const { isBackward, afterTimestamp, beforeTimestamp } = query
  first ??= batchAt(store, epoch, isBackward ? beforeTimestamp - 1 : afterTimestamp + 1)
  for (let batch = first; batch !== undefined;) {
    const { from, to, firstTimestamp, lastTimestamp } = batch
    if (isBackward ? lastTimestamp <= afterTimestamp : firstTimestamp >= beforeTimestamp) return
    const list = (): Chunk[] => (batchesOf(store, epoch, to, false).next().value as Chunk[] | undefined) ?? []
    const { lanes, contents } = archive.recent.visit(batch, list)
    yield isBackward
      ? { index: to, timestamp: lastTimestamp }
      : { index: from + 1, timestamp: firstTimestamp }
    yield* merge(
      lanes.map((lane) => scanChunks(archive, askedIn(lane, query), query, contents)),
      isBackward,
    )
    batch = batchFrom(store, epoch, isBackward ? to - 1 : to + 1, isBackward)
  }
}

function* askedIn(lane: readonly Chunk[], query: Query): Generator<Chunk> {
  const { isBackward, afterIndex } = query
  const start = isBackward ? lane.length - 1 : firstWhere(lane, ({ last }) => last > afterIndex)
  for (let k = start; k >= 0 && k < lane.length; k += isBackward ? -1 : 1)
    if (isAskedFor(lane[k]!, query)) yield lane[k]!
}

/** Yields each chunk's position before reading it, so that a merged scan reads only the chunks that it reaches. */
function* scanChunks(
  archive: Archive,
  chunks: Iterable<Chunk>,
  query: Query,
  contents?: ListedBatch['contents'],
): Generator<Found> {
  for (const chunk of chunks) {
    yield query.isBackward
      ? { index: chunk.last, timestamp: chunk.lastTimestamp }
      : { index: chunk.first, timestamp: chunk.firstTimestamp }
    const slices = contents?.get(chunk) ?? archive.read(chunk)
    contents?.set(chunk, slices)
    for (let k = 0; k < slices.length; k++) {
      const part = clip(slices[query.isBackward ? slices.length - 1 - k : k]!, query)
      if (part !== undefined) yield part
    }
  }
}

const isAskedFor = (chunk: Chunk, query: Query): boolean =>
  chunk.last > query.afterIndex &&
  chunk.first < query.beforeIndex &&
  chunk.firstTimestamp < query.beforeTimestamp &&
  chunk.lastTimestamp > Math.max(query.afterTimestamp, query.selection.floorOf(chunk.topic))
