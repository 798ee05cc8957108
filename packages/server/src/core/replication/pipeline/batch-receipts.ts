/**
 * Confirms to each child that this server has a copy of the entries that the child has forwarded. If a client is
 * waiting, this receipt is sent at once, as a HELD message. Otherwise it is piggybacked on the next LOG message, which
 * follows as soon as those entries are sequenced; that saves the child a frame and a turn. If no LOG follows, the
 * receipt is sent alone.
 */
import type { LinkId, ServerMessageOf } from '@jwp/protocol'
import { earliest } from '../../base/earliest.js'
import type { Shared } from '../../base/shared.js'
import type { LinkTable } from '../links/link-table.js'
import type { Persistence } from '../storage/persistence.js'
import type { Child } from '../tree/child.js'
import type { TreeListener } from '../tree/tree-listener.js'

/**
 * How long a receipt waits to be piggybacked on a LOG message. A higher value saves frames when the log is slow to
 * return, but delays a child's graceful shutdown, which waits for the receipt.
 */
export const receiptDelayMs = 20

/** The progress of one child's numbered batches of entries: received, stored, and confirmed to the child. */
interface Receipts {
  received: number
  /** The number of the child's last batch that was submitted to our disk. */
  storing: number
  /** The number of the child's last batch that our disk has stored. */
  stored: number
  confirmed: number
  /** A client is waiting for the receipt. */
  isAwaited: boolean
  /**
   * When to send the confirmation as a message of its own, if it could not be piggybacked by then. Undefined if none is
   * pending.
   */
  dueMs: number | undefined
  /** A confirmation to the child became due while its batches were still being written to disk. */
  isLate: boolean
}

export interface BatchReceiptsNeeds extends Pick<Shared, 'time'> {
  readonly links: Pick<LinkTable, 'send'>
  readonly persistence: Pick<Persistence, 'onceStored' | 'whenStored'>
}

export class BatchReceipts implements TreeListener {
  readonly #byChild = new Map<LinkId, Receipts>()

  constructor(private readonly needs: BatchReceiptsNeeds) {}

  /** Records a batch of entries that this child has forwarded towards the root, so that it is confirmed once stored. */
  received(link: LinkId, { batch, confirm }: ServerMessageOf<'UP'>): void {
    let receipts = this.#byChild.get(link)
    if (receipts === undefined) {
      receipts = {
        received: 0,
        storing: 0,
        stored: 0,
        confirmed: 0,
        isAwaited: false,
        dueMs: undefined,
        isLate: false,
      }
      this.#byChild.set(link, receipts)
    }
    receipts.received = batch
    if (confirm === true) receipts.isAwaited = true
  }

  childLost({ link }: Child): void {
    this.#byChild.delete(link)
  }

  /** Called at the end of a turn, before its writes may be confirmed. */
  flush(): void {
    for (const [link, receipts] of this.#byChild) {
      if (receipts.received !== receipts.storing) this.#store(link, receipts)
      if (receipts.dueMs === undefined || receipts.dueMs > this.needs.time.nowMs) continue
      receipts.dueMs = undefined
      if (receipts.stored === receipts.confirmed) receipts.isLate = true
      else this.#sendReceipt(link)
    }
  }

  /** @returns the receipt to piggyback on the next LOG to this child, if any */
  take(link: LinkId): number | undefined {
    const receipts = this.#byChild.get(link)
    if (receipts === undefined || receipts.stored === receipts.confirmed) return undefined
    receipts.confirmed = receipts.stored
    receipts.isLate = false
    if (receipts.stored === receipts.received) receipts.dueMs = undefined
    return receipts.confirmed
  }

  nextDeadlineMs(): number | undefined {
    let next: number | undefined
    for (const { dueMs } of this.#byChild.values()) next = earliest(next, dueMs)
    return next
  }

  #store(link: LinkId, receipts: Receipts): void {
    const { time, persistence } = this.needs
    const { received, isAwaited } = receipts
    receipts.storing = received
    receipts.isAwaited = false
    const stored = (): void => {
      if (this.#byChild.get(link) !== receipts) return
      receipts.stored = received
      if (isAwaited || receipts.isLate) this.#sendReceipt(link)
    }
    if (isAwaited) persistence.onceStored(stored)
    else {
      receipts.dueMs ??= time.nowMs + receiptDelayMs
      persistence.whenStored(stored)
    }
  }

  #sendReceipt(link: LinkId): void {
    const batch = this.take(link)
    if (batch !== undefined) this.needs.links.send(link, { type: 'HELD', batch })
  }
}
