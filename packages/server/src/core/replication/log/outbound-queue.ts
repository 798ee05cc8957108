/**
 * Entries from this server and its subtree that have no log index yet. Each server on the path to the root keeps them
 * until they appear in its log, so a single crash loses nothing.
 *
 * Local publishes within a turn are joined into one batch per publisher, even if their topics differ.
 *
 * Invariant: no entry is in both the log and the queue.
 */
import { RunTable, type EntryKind, type EntryRun, type PendingEntry, type PublisherId } from '@jwp/protocol'
import type { QueueJournal } from './queue-journal.js'
import { OpenRuns } from './open-runs.js'

export class OutboundQueue {
  readonly #runs = new RunTable()
  readonly #open = new Map<PublisherId, OpenRuns>()
  #openSize = 0
  #openBytes = 0
  /** The finished batches of entries published at this server since the last `takePublished`. */
  #published: EntryRun[] = []
  /**
   * The number of messages published at this server since it started, including the server's own, such as dead letters.
   */
  activitiesPublished = 0
  /** Records changes if the queue is persistent. */
  journal: QueueJournal | undefined

  get size(): number {
    return this.#runs.size + this.#openSize
  }

  get bytes(): number {
    return this.#runs.bytes + this.#openBytes
  }

  /** Something was published here since the last `takePublished`. */
  get hasPublished(): boolean {
    return this.#openSize > 0 || this.#published.length > 0
  }

  has(publisher: PublisherId, n: number): boolean {
    const open = this.#open.get(publisher)
    if (open !== undefined && n >= open.firstN && n <= open.lastN) return true
    return this.#runs.has(publisher, n)
  }

  get(publisher: PublisherId, n: number): PendingEntry | undefined {
    this.#close(publisher)
    return this.#runs.get(publisher, n)
  }

  /**
   * Enqueues entries published at this server. Returns false, and enqueues nothing, if any of their sequence numbers is
   * already queued.
   */
  publish(run: EntryRun): boolean {
    const open = this.#openFor(run.publisher, run.kind, run.firstN, run.count, run.byteLength)
    open?.addRun(run)
    return open !== undefined
  }

  /** Like `publish`, for a single message rather than a batch. */
  publishMessage(
    publisher: PublisherId,
    n: number,
    message: Pick<PendingEntry, 'body' | 'retain' | 'topic'>,
  ): boolean {
    const open = this.#openFor(publisher, 'activity', n, 1, message.body.length)
    open?.addEntry(message)
    return open !== undefined
  }

  /**
   * Counts new entries towards the queue's size, and returns the batch builder to which the caller must add them.
   * Returns undefined if one of their sequence numbers is already queued.
   */
  #openFor(
    publisher: PublisherId,
    kind: EntryKind,
    firstN: number,
    count: number,
    bytes: number,
  ): OpenRuns | undefined {
    let open = this.#open.get(publisher)
    const continues = open?.kind === kind && open.lastN + 1 === firstN
    if (open !== undefined && !continues) this.#keepAll(open)
    const isTaken = this.#runs.hasAnyBetween(publisher, firstN, firstN + count - 1)
    // Delete and reinsert the key, so that the map's order matches the order of the runs. Skip that for a single key,
    // since a map is slow to shrink and grow again.
    if (!continues && (isTaken || this.#open.size > 1)) this.#open.delete(publisher)
    if (isTaken) return undefined
    if (!continues) this.#open.set(publisher, (open = new OpenRuns(publisher, kind, firstN)))
    this.#openSize += count
    this.#openBytes += bytes
    return open
  }

  /** What was published here since the last call. */
  takePublished(): EntryRun[] {
    this.#closeAll()
    const published = this.#published
    this.#published = []
    return published
  }

  /** Enqueues those of these entries that are not queued yet, and returns them. */
  add(run: EntryRun): EntryRun[] {
    this.#close(run.publisher)
    return this.#add(run)
  }

  #add(run: EntryRun): EntryRun[] {
    const added = this.#runs.add(run)
    for (const part of added) this.journal?.added(part)
    return added
  }

  /** Enqueues these entries, replacing any queued ones with the same publisher and sequence number. */
  replace(runs: readonly EntryRun[]): void {
    for (const run of runs) {
      this.take(run.publisher, run.firstN, run.count)
      this.#runs.add(run)
      this.journal?.replaced(run)
    }
  }

  /** Enqueues entries loaded from disk, without journalling them. */
  restored(run: EntryRun): void {
    this.#runs.add(run)
  }

  /** Removes and returns the queued entries in this range. */
  take(publisher: PublisherId, firstN: number, count: number): EntryRun[] {
    this.#close(publisher)
    const taken = this.#runs.take(publisher, firstN, count)
    for (const part of taken) this.journal?.removed(part)
    return taken
  }

  /**
   * Up to `most` of the publisher's queued entries from sequence number `n` on, all from one batch. Undefined if `n` is
   * not queued.
   */
  runFrom(publisher: PublisherId, n: number, most: number): EntryRun | undefined {
    this.#close(publisher)
    return this.#runs.runFrom(publisher, n, most)
  }

  /** The last of the publisher's consecutive queued sequence numbers from `n` on, or `n - 1` if `n` is not queued. */
  lastFrom(publisher: PublisherId, n: number): number {
    this.#close(publisher)
    return this.#runs.lastFrom(publisher, n)
  }

  /** This publisher's lowest queued sequence number. */
  lowest(publisher: PublisherId): number | undefined {
    this.#close(publisher)
    return this.#runs.lowest(publisher)
  }

  /** Removes entries that the log already covers. */
  removeUpTo(publisher: PublisherId, n: number): void {
    this.take(publisher, 1, n)
  }

  publishers(): Iterable<PublisherId> {
    this.#closeAll()
    return this.#runs.publishers()
  }

  /** All queued entries in batches, ordered by sequence number for each publisher. */
  all(): EntryRun[] {
    this.#closeAll()
    return this.#runs.all()
  }

  #closeAll(): void {
    if (this.#open.size === 0) return
    for (const publisher of [...this.#open.keys()]) this.#close(publisher)
  }

  /** Finishes batching the publisher's newly published entries, and adds them to the queue. */
  #close(publisher: PublisherId): void {
    const open = this.#open.get(publisher)
    if (open === undefined) return
    this.#open.delete(publisher)
    this.#keepAll(open)
  }

  #keepAll(open: OpenRuns): void {
    for (const run of open.close()) this.#keep(run)
  }

  #keep(run: EntryRun): void {
    this.#openSize -= run.count
    this.#openBytes -= run.byteLength
    if (run.kind === 'activity') this.activitiesPublished += run.count
    for (const part of this.#add(run)) this.#published.push(part)
  }
}
