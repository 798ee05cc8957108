/**
 * Checks LMDB's file before LMDB maps it in this process: damage in the file can crash a process without a message.
 */
import { closeSync, fstatSync, openSync, readSync, statSync } from 'node:fs'
import { endianness } from 'node:os'
import { join } from 'node:path'
import { startCheck } from './check-process.js'
import { DamagedData } from '../records/record.js'

const magic = 0xbeefc0de
/** Byte offsets of the fields in an LMDB meta page. */
const magicAt = 24
const pageSizeAt = 48
const lastPageAt = 144
const pageBytesRead = 160

/**
 * Has a child process read the whole file.
 * @throws DamagedData if it is not an LMDB file, or cannot be read
 * @throws Error if the check itself failed
 */
export async function checkFile(folder: string): Promise<void> {
  const path = join(folder, 'data.mdb')
  const bytes = statSync(path, { throwIfNoEntry: false })?.size ?? 0
  if (bytes === 0) return
  const isTruncated = isShort(path)
  const { flaw, failure } = await startCheck('@jwp/server/read-apart', [folder], bytes).verdict
  if (flaw === undefined && failure === undefined) return
  if (isTruncated) throw new DamagedData('the end of data.mdb is missing')
  throw flaw === undefined ? new Error(`the data check ${failure}`) : new DamagedData(flaw)
}

/** Whether the file has fewer pages than its meta pages claim. */
export function isShort(path: string): boolean {
  if (endianness() !== 'LE') return false
  const file = openSync(path, 'r')
  try {
    const { size } = fstatSync(file)
    const first = metaPageAt(file, 0)
    if (first.readUInt32LE(magicAt) !== magic) throw new DamagedData('data.mdb is not an LMDB file')
    const pageSize = first.readUInt32LE(pageSizeAt)
    const second = metaPageAt(file, pageSize)
    const pages = 1 + Math.max(lastPageOf(first), lastPageOf(second))
    return size < pages * pageSize
  } finally {
    closeSync(file)
  }
}

function lastPageOf(meta: Buffer): number {
  return meta.readUInt32LE(magicAt) === magic ? Number(meta.readBigUInt64LE(lastPageAt)) : 0
}

function metaPageAt(file: number, position: number): Buffer {
  const meta = Buffer.alloc(pageBytesRead)
  readSync(file, meta, 0, pageBytesRead, position)
  return meta
}
