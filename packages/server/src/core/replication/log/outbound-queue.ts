/**
 * Entries that have no log position yet: those of this server and of its whole subtree. Each server on the way up
 * keeps them until it sees them in the log, so the crash of one holder loses nothing.
 *
 * What our own clients publish within a turn becomes one run per publisher at the turn's end.
 *
 * Invariant: an entry that is in the log is not in the queue.
 */
import { EntryRun, RunTable, type PendingEntry, type PublisherId } from '@jwp/protocol'
import type { QueueJournal } from '../storage/queue-journal.js'

/** Shorter runs are copied into one: it costs less than one more run at every server. */
const longRunBytes = 8_192

export class OutboundQueue {
  readonly #runs = new RunTable()
  /** What each publisher has published in this turn: runs that continue one another. */
  readonly #open = new Map<PublisherId, EntryRun[]>()
  #openSize = 0
  #openBytes = 0
  /** Runs of our own clients that have been closed since they were taken. */
  #published: EntryRun[] = []
  /** Messages that clients of this server have published since it started. */
  activitiesPublished = 0
  /** Writes down what changes, if it is to outlive the process. */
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
    if (open !== undefined && n >= open[0]!.firstN && n <= open.at(-1)!.lastN) return true
    return this.#runs.has(publisher, n)
  }

  get(publisher: PublisherId, n: number): PendingEntry | undefined {
    this.#close(publisher)
    return this.#runs.get(publisher, n)
  }

  /** Keeps entries that were published here; false, and nothing is kept, if one of their numbers is here already. */
  publish(run: EntryRun): boolean {
    const { publisher, kind, firstN, topic, retain } = run
    const open = this.#open.get(publisher)
    const last = open?.at(-1)
    const isAlike = last?.kind === kind && last.topic === topic && last.retain === retain
    const continues = isAlike && last.lastN + 1 === firstN
    if (last !== undefined && !continues) this.#close(publisher)
    if (this.#runs.hasAnyOf(run)) return false
    if (this.#open.has(publisher)) open!.push(run)
    else this.#open.set(publisher, [run])
    this.#openSize += run.count
    this.#openBytes += run.byteLength
    return true
  }

  /** What was published here since the last call. */
  takePublished(): EntryRun[] {
    this.#closeAll()
    const published = this.#published
    this.#published = []
    return published
  }

  /** Keeps what is not here yet, and returns that. */
  add(run: EntryRun): EntryRun[] {
    this.#close(run.publisher)
    const added = this.#runs.add(run)
    for (const part of added) this.journal?.added(part)
    return added
  }

  /** Keeps entries that the disk has already. */
  restored(run: EntryRun): void {
    this.#runs.add(run)
  }

  /** Removes what is here of these numbers, and returns it. */
  take(publisher: PublisherId, firstN: number, count: number): EntryRun[] {
    this.#close(publisher)
    const taken = this.#runs.take(publisher, firstN, count)
    for (const part of taken) this.journal?.removed(part)
    return taken
  }

  /** The entries from this number on that lie in one run, at most so many; undefined: it is not here. */
  runFrom(publisher: PublisherId, n: number, most: number): EntryRun | undefined {
    this.#close(publisher)
    return this.#runs.runFrom(publisher, n, most)
  }

  /** The last number up to which all from `n` on are here; `n - 1`: that one is not. */
  lastFrom(publisher: PublisherId, n: number): number {
    this.#close(publisher)
    return this.#runs.lastFrom(publisher, n)
  }

  /** The lowest number of this publisher that is here. */
  lowest(publisher: PublisherId): number | undefined {
    this.#close(publisher)
    return this.#runs.lowest(publisher)
  }

  /** Removes what is accounted for in the log. */
  removeUpTo(publisher: PublisherId, n: number): void {
    this.take(publisher, 1, n)
  }

  publishers(): Iterable<PublisherId> {
    this.#closeAll()
    return this.#runs.publishers()
  }

  /** Everything, each publisher's runs in rising order. */
  all(): EntryRun[] {
    this.#closeAll()
    return this.#runs.all()
  }

  #closeAll(): void {
    if (this.#open.size === 0) return
    for (const publisher of [...this.#open.keys()]) this.#close(publisher)
  }

  /** What was published becomes a run like others. */
  #close(publisher: PublisherId): void {
    const open = this.#open.get(publisher)
    if (open === undefined) return
    this.#open.delete(publisher)
    // Messages to ever other topics are one by one.
    if (open.length === 1) this.#keep(open[0]!)
    else for (const run of joinedWhereShort(open)) this.#keep(run)
  }

  #keep(run: EntryRun): void {
    this.#openSize -= run.count
    this.#openBytes -= run.byteLength
    if (run.kind === 'activity') this.activitiesPublished += run.count
    for (const part of this.add(run)) this.#published.push(part)
  }
}

/** @param runs that continue one another */
function* joinedWhereShort(runs: readonly EntryRun[]): Generator<EntryRun> {
  let short: EntryRun[] = []
  for (const run of runs) {
    if (run.byteLength < longRunBytes) {
      short.push(run)
      continue
    }
    if (short.length > 0) yield EntryRun.joined(short)
    short = []
    yield run
  }
  if (short.length > 0) yield EntryRun.joined(short)
}
