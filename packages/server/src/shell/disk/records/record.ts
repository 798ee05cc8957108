/**
 * A value on disk: a checksum, followed by MessagePack or raw bytes. LMDB checks only the structure of its pages, not
 * their contents.
 */
import { pack, unpack } from 'msgpackr'
import { crc32 } from './checksum.js'

const checksumBytes = 4

/** The data on disk is corrupt. */
export class DamagedData extends Error {}

/** Whether this error indicates corruption. LMDB's errors do, unless they are about its limits. */
export const isDamage = (error: unknown): error is Error =>
  error instanceof DamagedData || /MDB_(?!MAP_FULL|READERS_FULL)/.test((error as Error).message)

export function encodeRecord(value: unknown): Buffer {
  const packed = pack(value)
  const record = Buffer.allocUnsafe(checksumBytes + packed.length)
  record.writeUInt32LE(crc32(packed), 0)
  record.set(packed, checksumBytes)
  return record
}

/**
 * Encodes a record of raw bytes instead of MessagePack.
 * @param scratch holds the result, if it is large enough
 */
export function encodeBlock(parts: readonly Uint8Array[], scratch?: Buffer): Buffer {
  const length = parts.reduce((sum, part) => sum + part.length, checksumBytes)
  const record = length <= (scratch?.length ?? 0) ? scratch!.subarray(0, length) : Buffer.allocUnsafe(length)
  let at = checksumBytes
  for (const part of parts) {
    record.set(part, at)
    at += part.length
  }
  record.writeUInt32LE(crc32(record.subarray(checksumBytes)), 0)
  return record
}

/** @throws DamagedData */
export function decodeRecord(record: Buffer, what: string): unknown {
  return unpack(decodeBlock(record, what)) as unknown
}

export const uncheckedBlock = (record: Buffer): Buffer => record.subarray(checksumBytes)

/** @throws DamagedData */
export function decodeBlock(record: Buffer, what: string): Buffer {
  const content = uncheckedBlock(record)
  if (record.length <= checksumBytes || record.readUInt32LE(0) !== crc32(content))
    throw new DamagedData(`${what} does not match its checksum`)
  return content
}
