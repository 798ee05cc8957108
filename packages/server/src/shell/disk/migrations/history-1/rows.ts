/** Keys and values of the history index. Keys sort bytewise; a value's checksum also covers its key. */
import { crc32 } from 'node:zlib'
import type { Epoch } from '@jwp/protocol'
import type { Chunk } from '@jwp/server/core'
import { DamagedData } from '../../records/record.js'

export interface Location {
  readonly segment: number
  readonly offset: number
}

export interface StoredChunk extends Location {
  readonly chunk: Chunk
  /** CRC-32 of the content as it was first written. */
  readonly checksum: number
}

export const chunkRowBytes = 88

/** Non-negative doubles sort bytewise in big-endian order. */
const writeSortable = (key: Buffer, value: number, at: number): number =>
  key.writeDoubleBE(value > 0 ? value : 0, at)

export function topicKey(topic: string, lastTimestamp: number, epochId: number): Buffer {
  const length = Buffer.byteLength(topic)
  const key = Buffer.allocUnsafe(length + 14)
  key.write(topic, key.writeUInt16BE(length, 0))
  key.writeUInt32BE(epochId, writeSortable(key, lastTimestamp, length + 2))
  return key
}

export function epochKey(epochId: number, to: number, lastTimestamp: number, topic = ''): Buffer {
  const key = Buffer.allocUnsafe(20 + Buffer.byteLength(topic))
  writeSortable(key, to, key.writeUInt32BE(epochId, 0))
  key.write(topic, writeSortable(key, lastTimestamp, 12))
  return key
}

export const topicInTopicKey = (key: Buffer): string => key.toString('utf8', 2, key.length - 12)
export const topicInEpochKey = (key: Buffer): string => key.toString('utf8', 20)

/** Derives a chunk's key in the table `by-epoch` from its key and row in `by-topic`. `topicKeyOf` does the reverse. */
export const epochKeyOf = (key: Buffer, row: Buffer): Buffer =>
  epochKey(row.readUInt32LE(64), row.readDoubleLE(8), row.readDoubleLE(56), topicInTopicKey(key))
export const topicKeyOf = (key: Buffer, row: Buffer): Buffer =>
  topicKey(topicInEpochKey(key), row.readDoubleLE(56), row.readUInt32LE(64))

export const locationIn = (row: Buffer): Location => ({
  segment: row.readUInt32LE(76),
  offset: row.readUInt32LE(80),
})

export function idKey(...ids: readonly number[]): Buffer {
  const key = Buffer.allocUnsafe(4 * ids.length)
  ids.forEach((id, k) => key.writeUInt32BE(id, 4 * k))
  return key
}

/** The prefix admits the empty name: LMDB has no empty keys. */
export const nameKey = (name: string): Buffer => Buffer.from(`:${name}`)
export const nameIn = (key: Buffer): string => key.toString('utf8', 1)

export function seal(key: Buffer, content: Uint8Array): Buffer {
  const value = Buffer.allocUnsafe(4 + content.length)
  value.set(content, value.writeUInt32LE(crc32(content, crc32(key)), 0))
  return value
}

/** @throws DamagedData */
export function unseal(key: Buffer, value: Buffer): Buffer {
  const content = value.subarray(4)
  if (value.length <= 4 || value.readUInt32LE(0) !== crc32(content, crc32(key)))
    throw new DamagedData('a row does not match its checksum')
  return content
}

export function encodeChunk({ chunk, segment, offset, checksum }: StoredChunk, epochId: number): Buffer {
  const { batch } = chunk
  const row = Buffer.allocUnsafe(chunkRowBytes)
  let at = 0
  for (const value of [batch.from, batch.to, batch.firstTimestamp, batch.lastTimestamp])
    at = row.writeDoubleLE(value, at)
  for (const value of [chunk.first, chunk.last, chunk.firstTimestamp, chunk.lastTimestamp])
    at = row.writeDoubleLE(value, at)
  for (const value of [epochId, chunk.count, chunk.length, segment, offset, checksum])
    at = row.writeUInt32LE(value, at)
  return row
}

export function decodeChunk(row: Buffer, topic: string, epochOf: (id: number) => Epoch): StoredChunk {
  return {
    chunk: {
      topic,
      batch: {
        epoch: epochOf(row.readUInt32LE(64)),
        from: row.readDoubleLE(0),
        to: row.readDoubleLE(8),
        firstTimestamp: row.readDoubleLE(16),
        lastTimestamp: row.readDoubleLE(24),
      },
      first: row.readDoubleLE(32),
      last: row.readDoubleLE(40),
      firstTimestamp: row.readDoubleLE(48),
      lastTimestamp: row.readDoubleLE(56),
      count: row.readUInt32LE(68),
      length: row.readUInt32LE(72),
    },
    segment: row.readUInt32LE(76),
    offset: row.readUInt32LE(80),
    checksum: row.readUInt32LE(84),
  }
}
