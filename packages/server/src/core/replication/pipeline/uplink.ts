/**
 * Forwards entries towards the root. Until an entry is sequenced, it is queued at every server between its client and
 * the root, and each confirms that to its child (`batch-receipts.ts`). A new parent is sent the whole queue again,
 * and ignores the entries that are already in its log or queue.
 */
import {
  inBatches,
  maxBatchBytes,
  type EntryRun,
  type LinkId,
  type NumberRange,
  type PendingEntry,
  type PublisherId,
  type ServerMessageOf,
} from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { StabilityDemand } from '../commit/stability-demand.js'
import type { LevelGuard } from '../levels/level-guard.js'
import type { LinkTable } from '../links/link-table.js'
import type { Log } from '../log/log.js'
import type { OutboundQueue } from '../log/outbound-queue.js'
import type { WallClock } from '../time/wall-clock.js'
import type { Children } from '../tree/children.js'
import type { RoleKeeper } from '../tree/role.js'
import type { TreeListener } from '../tree/tree-listener.js'
import type { BatchReceipts } from './batch-receipts.js'
import type { Forks } from './forks.js'
import type { PipelineHost } from './host.js'
import type { Sequencer } from './sequencer.js'

/**
 * A batch of entries that the parent has not confirmed yet. `own` has the sequence numbers of those that were published
 * at this server.
 */
interface SentBatch {
  readonly batch: number
  readonly own: readonly NumberRange[]
}

export interface UplinkNeeds extends Pick<Shared, 'options'> {
  readonly host: Pick<PipelineHost, 'publishers'>
  readonly links: Pick<LinkTable, 'get' | 'send'>
  readonly children: Pick<Children, 'get'>
  readonly wallClock: Pick<WallClock, 'published'>
  readonly forks: Pick<Forks, 'holdsQueue'>
  readonly log: Pick<Log, 'has' | 'lastNumber'>
  readonly queue: OutboundQueue
  readonly role: Pick<RoleKeeper, 'isOrphan' | 'isRoot' | 'parentLink'>
  readonly demand: Pick<StabilityDemand, 'ask' | 'takePending'>
  readonly receipts: Pick<BatchReceipts, 'received' | 'flush'>
  readonly sequencer: Pick<Sequencer, 'arrived' | 'arrivedFirst'>
  readonly levelGuard: Pick<LevelGuard, 'parentCanRead'>
}

export class Uplink implements TreeListener {
  /** The entries that have yet to be forwarded to the parent. */
  #fresh: EntryRun[] = []
  #nextBatch = 1
  #unconfirmed: SentBatch[] = []
  /** A client is waiting for the parent to confirm the next batch. */
  #isHeldAwaited = false

  constructor(private readonly needs: UplinkNeeds) {}

  /** Whether the parent has confirmed everything that we have to send. */
  get isAllHeld(): boolean {
    return !this.needs.queue.hasPublished && this.#fresh.length === 0 && this.#unconfirmed.length === 0
  }

  /**
   * Enqueues entries from a local client or from this server itself. Returns false, with no effect, if any is a
   * duplicate.
   */
  publish(run: EntryRun): boolean {
    const { queue, log } = this.needs
    if (log.has(run.publisher, run.firstN) || !queue.publish(run)) return false
    this.needs.wallClock.published(run.publisher, run.firstN)
    return true
  }

  /** Like `publish`, for a single message rather than a batch. */
  publishMessage(
    publisher: PublisherId,
    n: number,
    message: Pick<PendingEntry, 'body' | 'retain' | 'topic'>,
  ): boolean {
    const { queue, log } = this.needs
    if (log.has(publisher, n) || !queue.publishMessage(publisher, n, message)) return false
    this.needs.wallClock.published(publisher, n)
    return true
  }

  /** Enqueues entries of one new publisher, ahead of all others that have yet to be sent or sequenced. */
  publishFirst(runs: readonly EntryRun[]): void {
    const { queue, role, sequencer } = this.needs
    const added = runs.flatMap((run) => queue.add(run))
    if (role.isRoot) sequencer.arrivedFirst(runs[0]!.publisher)
    else this.#fresh = [...added, ...this.#fresh]
  }

  /** First step at the end of a turn: forwards what local clients published during it. */
  takePublished(): void {
    const { queue, host } = this.needs
    for (const run of queue.takePublished()) {
      host.publishers.arrived(run, 'client')
      this.#forward(run)
    }
  }

  /** Handles UP from a child. */
  received(link: LinkId, message: ServerMessageOf<'UP'>): void {
    const { queue, log, children, receipts, host } = this.needs
    if (children.get(link) === undefined) return
    if (message.prompt === true) this.needs.demand.ask()
    for (const run of message.runs) {
      const inLog = run.countUpTo(log.lastNumber(run.publisher))
      if (inLog === run.count) continue
      for (const added of queue.add(run.slice(inLog))) {
        host.publishers.arrived(added, 'server')
        this.#forward(added)
      }
    }
    receipts.received(link, message)
  }

  /** Asks the parent to confirm the next batch at once, because a client's acknowledgement depends on it. */
  awaitHeld(): void {
    this.#isHeldAwaited = true
  }

  /** Handles the parent's confirmation that it has a copy of our forwarded batches up to this number. */
  held(batch: number): void {
    while (this.#unconfirmed.length > 0 && this.#unconfirmed[0]!.batch <= batch) {
      const { own } = this.#unconfirmed.shift()!
      // In strict mode, publishers get no acknowledgement until their entries are committed.
      if (this.needs.options.strict === undefined)
        for (const range of own) this.needs.host.publishers.held(range)
    }
  }

  /** Resends truncated entries towards the root, except those that have reappeared in the log and so left the queue. */
  again(runs: readonly EntryRun[]): void {
    const { queue } = this.needs
    for (const { publisher, firstN, lastN } of runs)
      for (let n = firstN; n <= lastN;) {
        const run = queue.runFrom(publisher, n, lastN - n + 1)
        if (run !== undefined) this.#forward(run)
        n += run?.count ?? 1
      }
  }

  /** A new parent holds none of our entries yet. */
  parentFound(): void {
    this.resendAll()
  }

  resendAll(): void {
    this.parentLost()
    this.#fresh = this.needs.queue.all()
    // All queued entries are resent, so discard the list of newly published ones. Ask for a prompt confirmation, since
    // a client may be waiting for any entry.
    this.needs.queue.takePublished()
    this.#isHeldAwaited = true
  }

  becameRoot(): void {
    this.parentLost()
  }

  parentLost(): void {
    this.#fresh = []
    this.#unconfirmed = []
    this.#nextBatch = 1
  }

  /**
   * At the end of a turn, forwards new entries to the parent, and confirms to the children the batches received from
   * them.
   */
  flush(): void {
    this.#sendUp()
    this.needs.receipts.flush()
  }

  #forward(run: EntryRun): void {
    const { role, sequencer } = this.needs
    if (role.isRoot) sequencer.arrived(run.publisher)
    else if (!role.isOrphan) this.#fresh.push(run)
  }

  #sendUp(): void {
    const { role, links, host, demand, options, levelGuard } = this.needs
    const maxEntries = options.limits.batchEntries
    const parent = role.parentLink
    if (parent === undefined || this.#fresh.length === 0 || this.needs.forks.holdsQueue) return
    // While the parent's socket is blocked, leave the entries in the outbound queue, which is bounded. Sending would
    // put a second copy in the socket's buffer, which is not.
    if (links.get(parent)?.blockedSinceMs !== undefined) return
    if (!levelGuard.parentCanRead(this.#fresh)) return
    const prompt = demand.takePending()
    const confirm = this.#isHeldAwaited
    this.#isHeldAwaited = false
    for (const runs of inBatches(this.#fresh, { maxEntries, maxBytes: maxBatchBytes })) {
      const own: NumberRange[] = []
      for (const { publisher, firstN, count } of runs)
        if (host.publishers.isLocal(publisher)) own.push([publisher, firstN, count])
      this.#unconfirmed.push({ batch: this.#nextBatch, own })
      const batch = this.#nextBatch++
      const message: ServerMessageOf<'UP'> = { type: 'UP', batch, runs }
      links.send(
        parent,
        prompt || confirm
          ? { ...message, ...(prompt ? { prompt } : {}), ...(confirm ? { confirm } : {}) }
          : message,
      )
    }
    this.#fresh = []
  }
}
