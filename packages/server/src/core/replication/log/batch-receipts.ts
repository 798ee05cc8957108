/**
 * What each child is told of its batches: that they are kept here (HELD). Where a client waits for that word it leaves at once.
 * Elsewhere it rides on the next LOG to that child, which comes soon, since the batch itself comes back with it: so no frame
 * and no turn of the child's is spent on it. If no LOG comes, it leaves by itself.
 */
import type { LinkId, ServerMessageOf } from '@jwp/protocol'
import { earliest } from '../../earliest.js'
import type { Persistence } from '../storage/persistence.js'
import type { Child } from '../tree/child.js'
import type { LinkTable } from '../tree/link-table.js'
import type { TreeListener } from '../tree/tree-listener.js'
import type { TurnTime } from '../../turn-time.js'

/**
 * How long a receipt waits for a LOG, in milliseconds. Raise: fewer frames where the log takes long to come back. Lower: a child
 * that leaves, which waits for it, leaves sooner.
 */
export const receiptDelayMs = 20

/** Numbers of batches of one child. */
interface Receipts {
  received: number
  /** Up to here our disk was asked to keep them… */
  storing: number
  /** …and has. */
  kept: number
  told: number
  /** A client waits for the word. */
  isAwaited: boolean
  /** When it leaves by itself; undefined: nothing waits. */
  dueMs: number | undefined
  /** That time has passed, and our disk had nothing to tell yet. */
  isLate: boolean
}

export interface BatchReceiptsNeeds {
  readonly time: TurnTime
  readonly links: Pick<LinkTable, 'send'>
  readonly persistence: Pick<Persistence, 'onceStored' | 'whenStored'>
}

export class BatchReceipts implements TreeListener {
  readonly #needs: BatchReceiptsNeeds
  readonly #ofChildren = new Map<LinkId, Receipts>()

  constructor(needs: BatchReceiptsNeeds) {
    this.#needs = needs
  }

  /** A batch of this child lies in our queue. */
  received(link: LinkId, { batch, confirm }: ServerMessageOf<'UP'>): void {
    let receipts = this.#ofChildren.get(link)
    if (receipts === undefined) {
      receipts = {
        received: 0,
        storing: 0,
        kept: 0,
        told: 0,
        isAwaited: false,
        dueMs: undefined,
        isLate: false,
      }
      this.#ofChildren.set(link, receipts)
    }
    receipts.received = batch
    if (confirm === true) receipts.isAwaited = true
  }

  childLost({ link }: Child): void {
    this.#ofChildren.delete(link)
  }

  /** End of a turn, before what is kept in it may be told. */
  flush(): void {
    for (const [link, receipts] of this.#ofChildren) {
      if (receipts.received !== receipts.storing) this.#store(link, receipts)
      if (receipts.dueMs === undefined || receipts.dueMs > this.#needs.time.nowMs) continue
      receipts.dueMs = undefined
      if (receipts.kept === receipts.told) receipts.isLate = true
      else this.#tell(link)
    }
  }

  /** A LOG to this child is about to leave. @returns the receipt that it carries; undefined: there is none */
  take(link: LinkId): number | undefined {
    const receipts = this.#ofChildren.get(link)
    if (receipts === undefined || receipts.kept === receipts.told) return undefined
    receipts.told = receipts.kept
    receipts.isLate = false
    if (receipts.kept === receipts.received) receipts.dueMs = undefined
    return receipts.told
  }

  nextDeadlineMs(): number | undefined {
    let next: number | undefined
    for (const { dueMs } of this.#ofChildren.values()) next = earliest(next, dueMs)
    return next
  }

  #store(link: LinkId, receipts: Receipts): void {
    const { time, persistence } = this.#needs
    const { received, isAwaited } = receipts
    receipts.storing = received
    receipts.isAwaited = false
    const kept = (): void => {
      if (this.#ofChildren.get(link) !== receipts) return
      receipts.kept = received
      if (isAwaited || receipts.isLate) this.#tell(link)
    }
    if (isAwaited) persistence.onceStored(kept)
    else {
      receipts.dueMs ??= time.nowMs + receiptDelayMs
      persistence.whenStored(kept)
    }
  }

  #tell(link: LinkId): void {
    const batch = this.take(link)
    if (batch !== undefined) this.#needs.links.send(link, { type: 'HELD', batch })
  }
}
