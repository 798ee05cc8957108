/** The history in a backup: length-prefixed MessagePack parts, each of which is restored by one write. */
import { mkdirSync, renameSync, rmdirSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { pack, unpack } from 'msgpackr'
import type { Inspection } from '@jwp/server/core'
import { crc32 } from '../disk/checksum.js'
import type { HistoryPart } from '../disk/history/history-copy.js'
import { openHistory } from '../disk/history/open-history.js'
import { historyFolder } from '../disk/set-aside.js'

export interface HistoryCounts {
  readonly messages: number
  /** How many of the messages were unreadable on the server's disk. */
  readonly damaged: number
}

type Redaction = ReturnType<Inspection['redaction']>

/**
 * Prepares the message history for a backup: removes purged payloads, and updates the recorded ages of messages.
 * Returns undefined if the backup needs no history section.
 */
export function redactedHistory(
  parts: Iterable<HistoryPart> | undefined,
  redaction: Redaction,
): Iterable<HistoryPart> | undefined {
  if (parts !== undefined) return redactedParts(parts, redaction)
  return redaction.needsState ? [{ add: [], topics: [], state: redaction.ofState() }] : undefined
}

function* redactedParts(parts: Iterable<HistoryPart>, redaction: Redaction): Generator<HistoryPart> {
  for (const { add, topics, state } of parts)
    yield {
      add: add.map(([chunk, content, checksum]) => {
        if (!redaction.mayAffect(chunk)) return [chunk, content, checksum]
        // A damaged chunk cannot be decoded, and stays damaged.
        if (crc32(content) !== checksum) return [chunk, Buffer.alloc(chunk.length), checksum]
        const redacted = redaction.ofChunk(content)
        return [chunk, redacted, crc32(redacted)]
      }),
      topics,
      state: state === undefined ? undefined : redaction.ofState(state),
    }
}

export function packPart(part: HistoryPart): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(4), pack(part)])
  bytes.writeUInt32LE(bytes.length - 4)
  return bytes
}

/** @param end exclusive */
export async function* partsIn(path: string, start: number, end: number): AsyncGenerator<HistoryPart> {
  const file = await open(path)
  let at = start
  const take = async (length: number): Promise<Buffer> => {
    if (at + length > end) throw new RangeError('its history is truncated')
    const { buffer } = await file.read(Buffer.alloc(length), 0, length, at)
    at += length
    return buffer
  }
  try {
    while (at < end) yield unpack(await take((await take(4)).readUInt32LE())) as HistoryPart
  } finally {
    await file.close()
  }
}

export async function countHistory(parts: AsyncIterable<HistoryPart>): Promise<HistoryCounts> {
  const counts = { messages: 0, damaged: 0 }
  for await (const { add } of parts)
    for (const [{ count }, content, checksum] of add) {
      counts.messages += count
      if (crc32(content) !== checksum) counts.damaged += count
    }
  return counts
}

/** Works in a subfolder, so that a server refuses to start on what an interrupted restore leaves. */
export async function restoreHistory(
  parts: AsyncIterable<HistoryPart>,
  folder: string,
  onProgress: (bytes: number) => void,
): Promise<void> {
  const path = join(folder, 'unfinished-restore')
  mkdirSync(path, { mode: 0o700 })
  const { store, close } = await openHistory({ path, sync: true })
  let bytes = 0
  try {
    for await (const part of parts) {
      await store.write({ ...part, remove: [] })
      for (const [{ length }] of part.add) bytes += length
      onProgress(bytes)
    }
  } finally {
    await close()
  }
  renameSync(join(path, historyFolder), join(folder, historyFolder))
  rmdirSync(path)
}
