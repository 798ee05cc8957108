/**
 * Encodes a sequence of changes for the journal. Each change is a MessagePack header, followed by blocks of entries in
 * the wire format. The header holds the blocks' lengths and all other fields.
 */
import type { Address, BatchLimits, LogIndex } from '@jwp/protocol'
import { inBatches, packLog, packPending, unpackLog, unpackPending } from '@jwp/protocol'
import type { StoreChange } from '@jwp/server/core'
import { pack, unpack } from 'msgpackr'
import { DamagedData } from '../records/record.js'

/** The limits of one block, whose format can hold only a limited number of names. */
const limits: BatchLimits = { maxEntries: 16_384, maxBytes: 16_777_216 }
const lengthBytes = 4

/** The changes in one journal write. */
export interface ChangeGroup {
  readonly changes: readonly StoreChange[]
  /** The servers to contact at the next start, if the list has changed. */
  readonly contacts?: readonly Address[] | undefined
}

interface Head extends Omit<StoreChange, 'append' | 'queued'> {
  readonly from?: LogIndex
  /** Lengths of the blocks that follow. */
  readonly log?: readonly number[]
  readonly queue?: readonly number[]
}

export function partsOf({ changes, contacts }: ChangeGroup): Uint8Array[] {
  const parts: Uint8Array[] = []
  addPacked(parts, contacts ?? null)
  for (const { append, queued, ...rest } of changes) {
    const blocks: Uint8Array[] = []
    const add = (block: readonly Uint8Array[]): number => {
      for (const part of block) blocks.push(part)
      return block.reduce((sum, part) => sum + part.length, 0)
    }
    const head: { -readonly [Key in keyof Head]: Head[Key] } = rest
    if (append !== undefined) {
      head.from = append.from
      head.log = Array.from(inBatches(append.runs, limits), (runs) => add(packLog(runs)))
    }
    if (queued !== undefined)
      head.queue = Array.from(inBatches(queued, limits), (runs) => add(packPending(runs)))
    addPacked(parts, head)
    for (const part of blocks) parts.push(part)
  }
  return parts
}

function addPacked(parts: Uint8Array[], value: unknown): void {
  const packed = pack(value)
  const length = Buffer.allocUnsafe(lengthBytes)
  length.writeUInt32LE(packed.length)
  parts.push(length, packed)
}

/** @throws DamagedData */
export function groupFrom(bytes: Buffer): ChangeGroup {
  let at = 0
  const next = (length: number): Buffer => bytes.subarray(at, (at += length))
  const nextPacked = (): unknown => unpack(next(next(lengthBytes).readUInt32LE()))
  try {
    const contacts = (nextPacked() as Address[] | null) ?? undefined
    const changes: StoreChange[] = []
    while (at < bytes.length) {
      const { from, log, queue, ...rest } = nextPacked() as Head
      changes.push({
        ...rest,
        ...(from === undefined
          ? {}
          : { append: { from, runs: log!.flatMap((length) => unpackLog(next(length))) } }),
        ...(queue === undefined ? {} : { queued: queue.flatMap((length) => unpackPending(next(length))) }),
      })
    }
    return { changes, contacts }
  } catch (error) {
    // The frame's checksum has matched, so the record was already invalid when it was written.
    throw new DamagedData(`invalid journal record: ${(error as Error).message}`)
  }
}
