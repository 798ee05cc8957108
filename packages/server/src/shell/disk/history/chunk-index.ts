/**
 * Reads and updates the history index, which finds stored chunks of messages by topic, by epoch and by position in a
 * segment file.
 */
import type { Epoch } from '@jwp/protocol'
import type { Chunk, TopicRecord } from '@jwp/server/core'
import { pack, unpack } from 'msgpackr'
import type { IndexTables, Row, RowChange } from './index-tables.js'
import * as rows from './rows.js'
import type { Location, StoredChunk } from './rows.js'

export interface SegmentSize {
  /** Committed bytes. Anything beyond them is a torn write. */
  readonly length: number
  readonly liveBytes: number
  readonly liveChunks: number
  /** Bytes of removed chunks that have been overwritten. Older releases reset this count. */
  readonly erasedBytes: number
}

/**
 * A range of a segment file with chunks of messages that were appended together. Compaction and checksum verification
 * work on whole extents.
 */
export interface Extent extends Location {
  /** The extent's chunks that have not been removed or moved, in file order. */
  readonly live: readonly StoredChunk[]
}

type FactName = 'format' | 'state' | 'written'

export const factRow = (name: FactName, value: unknown): RowChange => [
  'facts',
  rows.nameKey(name),
  pack(value),
]

export const topicRow = (topic: string, record: TopicRecord | undefined): RowChange => [
  'topics',
  rows.nameKey(topic),
  record && pack(record),
]

export const segmentRow = (id: number, size: SegmentSize | undefined): RowChange => [
  'segments',
  rows.idKey(id),
  size && pack([size.length, size.liveBytes, size.liveChunks, size.erasedBytes]),
]

export function segmentSizeIn(row: Buffer): SegmentSize {
  const [length, liveBytes, liveChunks, erasedBytes = 0] = unpack(row) as [number, number, number, number?]
  return { length, liveBytes, liveChunks, erasedBytes }
}

export class ChunkIndex {
  readonly #tables: IndexTables
  /** The known epochs, indexed by their numeric ids. */
  readonly #epochs: Epoch[] = []
  readonly #epochIds = new Map<Epoch, number>()
  #savedEpochs: number
  /** The chunks that scans have returned since the last commit, so that reading them needs no lookup. */
  #scanned = new WeakMap<Chunk, StoredChunk>()
  readonly #epochOf = (id: number): Epoch => this.#epochs[id]!

  constructor(tables: IndexTables) {
    this.#tables = tables
    for (const [, name] of tables.rows('epochs')) this.#idOf(unpack(name) as Epoch)
    this.#savedEpochs = this.#epochs.length
  }

  fact(name: FactName): unknown {
    const content = this.#tables.get('facts', rows.nameKey(name))
    return content && (unpack(content) as unknown)
  }

  *topics(): Generator<readonly [string, TopicRecord]> {
    for (const [key, record] of this.#tables.rows('topics'))
      yield [rows.nameIn(key), unpack(record) as TopicRecord]
  }

  *segments(): Generator<readonly [number, SegmentSize]> {
    for (const [key, content] of this.#tables.rows('segments'))
      yield [key.readUInt32BE(0), segmentSizeIn(content)]
  }

  *ofTopic(topic: string, timestamp: number, reverse: boolean): Generator<Chunk> {
    if (reverse && timestamp < 0) return
    const start = rows.topicKey(topic, timestamp, reverse ? rows.maxId : 0)
    const end = reverse ? start.subarray(0, -12) : rows.topicKey(topic, Infinity, rows.maxId)
    for (const [, row] of this.#tables.rows('by-topic', { start, end, reverse }))
      yield this.#chunkIn(row, topic)
  }

  *ofEpoch(epoch: Epoch, to: number, reverse: boolean): Generator<Chunk> {
    const id = this.#epochIds.get(epoch)
    if (id === undefined || (reverse && to < 0)) return
    const start = rows.epochKey(id, to, reverse ? Infinity : 0)
    const end = rows.idKey(reverse ? id : id + 1)
    for (const [key, row] of this.#tables.rows('by-epoch', { start, end, reverse }))
      yield this.#chunkIn(row, rows.topicInEpochKey(key))
  }

  *all(): Generator<StoredChunk> {
    for (const [key, row] of this.#tables.rows('by-epoch')) yield this.decode(row, rows.topicInEpochKey(key))
  }

  decode(row: Buffer, topic: string): StoredChunk {
    return rows.decodeChunk(row, topic, this.#epochOf)
  }

  find(chunk: Chunk): StoredChunk | undefined {
    const scanned = this.#scanned.get(chunk)
    if (scanned !== undefined) return scanned
    const { topic, lastTimestamp, batch } = chunk
    const id = this.#epochIds.get(batch.epoch)
    return id === undefined ? undefined : this.#at(rows.topicKey(topic, lastTimestamp, id))
  }

  /** The first group of chunks appended together (an extent) that starts at or after this file position. */
  extentFrom(from: Location): Extent | undefined {
    const [first] = this.#tables.rows('extents', { start: rows.idKey(from.segment, from.offset) })
    return first && this.#extentIn(first)
  }

  /** The segment's extents, from the last to the first. */
  *extentsFromEnd(segment: number): Generator<Extent> {
    const range = { start: rows.idKey(segment + 1), end: rows.idKey(segment), reverse: true }
    for (const row of this.#tables.rows('extents', range)) yield this.#extentIn(row)
  }

  #extentIn([key, content]: Row): Extent {
    const segment = key.readUInt32BE(0)
    const offset = key.readUInt32BE(4)
    const end = content.readUInt32BE(0)
    const live = [...rows.topicKeysIn(content.subarray(4))]
      .flatMap((topicKey) => this.#at(topicKey) ?? [])
      .filter((stored) => stored.segment === segment && stored.offset >= offset && stored.offset < end)
    return { segment, offset, live }
  }

  /** @param chunks of one segment, in file order; at least one */
  additions(chunks: readonly StoredChunk[]): RowChange[] {
    const changes: RowChange[] = []
    const keys = chunks.map((stored) => {
      const id = this.#idOf(stored.chunk.batch.epoch)
      const [byTopic, byEpoch] = keysOf(stored.chunk, id)
      const row = rows.encodeChunk(stored, id)
      changes.push(['by-topic', byTopic, row], ['by-epoch', byEpoch, row])
      return byTopic
    })
    const { segment, offset } = chunks[0]!
    const last = chunks.at(-1)!
    const end = rows.idKey(last.offset + last.chunk.length)
    changes.push(['extents', rows.idKey(segment, offset), Buffer.concat([end, ...keys])])
    return changes
  }

  removal(chunk: Chunk): RowChange[] {
    const [byTopic, byEpoch] = keysOf(chunk, this.#idOf(chunk.batch.epoch))
    return [
      ['by-topic', byTopic],
      ['by-epoch', byEpoch],
    ]
  }

  /** Yields the index changes that forget the segment file's ranges (extents) from this offset on. */
  *extentRemovals({ segment, offset }: Location): Generator<RowChange> {
    for (const [key] of this.#tables.rows('extents', {
      start: rows.idKey(segment, offset),
      end: rows.idKey(segment + 1),
    }))
      yield ['extents', key]
  }

  async commit(changes: RowChange[]): Promise<void> {
    const known = this.#epochs.length
    for (let id = this.#savedEpochs; id < known; id++)
      changes.push(['epochs', rows.idKey(id), pack(this.#epochs[id])])
    await this.#tables.commit(changes)
    this.#savedEpochs = known
    this.#scanned = new WeakMap()
  }

  #chunkIn(row: Buffer, topic: string): Chunk {
    const stored = this.decode(row, topic)
    this.#scanned.set(stored.chunk, stored)
    return stored.chunk
  }

  #at(key: Buffer): StoredChunk | undefined {
    const row = this.#tables.get('by-topic', key)
    return row && this.decode(row, rows.topicInTopicKey(key))
  }

  #idOf(epoch: Epoch): number {
    let id = this.#epochIds.get(epoch)
    if (id === undefined) this.#epochIds.set(epoch, (id = this.#epochs.push(epoch) - 1))
    return id
  }
}

const keysOf = ({ topic, lastTimestamp, batch }: Chunk, epochId: number): [Buffer, Buffer] => [
  rows.topicKey(topic, lastTimestamp, epochId),
  rows.epochKey(epochId, batch.to, lastTimestamp, topic),
]
