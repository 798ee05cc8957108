/**
 * The outbound queue on disk. Each transaction writes its newly queued entries as one or a few blocks. Most entries are
 * dequeued soon and in bulk, so a block is deleted with its last entry; until then a separate row lists the dequeued
 * ones.
 *
 * Entries that are queued and dequeued within one transaction are never written.
 */
import {
  countOf,
  inBatches,
  packPending,
  RunTable,
  type EntryRun,
  type NumberRange,
  type PublisherId,
} from '@jwp/protocol'
import { encodeBlock, encodeRecord } from '../records/record.js'
import { diskBlockLimits, type Tables } from './tables.js'

interface QueueBlock {
  readonly number: number
  /** How many of the block's entries are still queued. */
  left: number
  readonly gone: NumberRange[]
}

/** A range of one publisher's queued entries, and the block that holds them. */
interface Piece {
  readonly block: QueueBlock
  readonly firstN: number
  /** The end of the range, exclusive. */
  endN: number
}

export class QueueBlocks {
  readonly #piecesOf = new Map<PublisherId, Piece[]>()
  #nextNumber = 1
  /** The entries added to the outbound queue in the current transaction, which are not written yet. */
  readonly #queued = new RunTable()
  readonly #touched = new Set<QueueBlock>()

  constructor(private readonly tables: Tables) {}

  /** Registers a block loaded from disk. `runs` are still queued, and `gone` are its dequeued ranges. */
  restored(number: number, runs: readonly EntryRun[], gone: readonly NumberRange[]): void {
    this.#nextNumber = Math.max(this.#nextNumber, number + 1)
    this.#index({ number, left: countOf(runs), gone: [...gone] }, runs)
  }

  /** Removes the `unqueued` entries from the outbound queue, and then adds the `queued` ones. */
  change(queued: readonly EntryRun[], unqueued: readonly NumberRange[]): void {
    for (const [publisher, firstN, count] of unqueued) {
      this.#queued.take(publisher, firstN, count)
      this.#take(publisher, firstN, firstN + count)
    }
    for (const run of queued) this.#queued.add(run)
  }

  /** Writes the net changes, at the end of a transaction. */
  write(): void {
    for (const block of this.#touched) {
      if (block.left > 0)
        this.tables.digests.put(this.tables.unqueued, block.number, encodeRecord(block.gone))
      else {
        this.tables.digests.remove(this.tables.queue, block.number)
        this.tables.digests.remove(this.tables.unqueued, block.number)
      }
    }
    this.#touched.clear()
    for (const runs of inBatches(this.#queued.all(), diskBlockLimits)) {
      const number = this.#nextNumber++
      this.tables.digests.put(this.tables.queue, number, encodeBlock(packPending(runs)))
      this.#index({ number, left: countOf(runs), gone: [] }, runs)
    }
    this.#queued.clear()
  }

  #index(block: QueueBlock, runs: readonly EntryRun[]): void {
    for (const { publisher, firstN, lastN } of runs) {
      const piece = { block, firstN, endN: lastN + 1 }
      const pieces = this.#piecesOf.get(publisher)
      const last = pieces?.at(-1)
      if (pieces === undefined) this.#piecesOf.set(publisher, [piece])
      else if (last?.block === block && last.endN === firstN) last.endN = piece.endN
      else pieces.push(piece)
    }
  }

  /**
   * Removes this publisher's entries from the stored outbound queue, from sequence number `firstN` up to but excluding
   * `endN`.
   */
  #take(publisher: PublisherId, firstN: number, endN: number): void {
    const pieces = this.#piecesOf.get(publisher)
    if (pieces === undefined) return
    const kept: Piece[] = []
    for (const piece of pieces) {
      const from = Math.max(firstN, piece.firstN)
      const to = Math.min(endN, piece.endN)
      if (from >= to) {
        kept.push(piece)
        continue
      }
      const { block } = piece
      block.left -= to - from
      this.#left(block, publisher, from, to)
      if (from > piece.firstN) kept.push({ block, firstN: piece.firstN, endN: from })
      if (to < piece.endN) kept.push({ block, firstN: to, endN: piece.endN })
    }
    if (kept.length === 0) this.#piecesOf.delete(publisher)
    else this.#piecesOf.set(publisher, kept)
  }

  #left(block: QueueBlock, publisher: PublisherId, from: number, to: number): void {
    const last = block.gone.at(-1)
    if (last !== undefined && last[0] === publisher && last[1] + last[2] === from)
      block.gone[block.gone.length - 1] = [publisher, last[1], last[2] + to - from]
    else block.gone.push([publisher, from, to - from])
    this.#touched.add(block)
  }
}
