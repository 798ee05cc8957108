/**
 * Entries with this server as publisher: the messages of clients that do not number their own, and the server's own
 * entries, such as registrations, logins and no-ops. The server numbers them, which preserves their arrival order.
 */
import {
  asPublisherId,
  EntryRun,
  type EntryKind,
  type FinishedLines,
  type LogEntry,
  type LogIndex,
  type PendingEntry,
  type PublisherId,
  type PublisherMark,
  type TopicStretch,
} from '@jwp/protocol'
import { runsOfLines } from '@jwp/protocol/internal'
import type { Shared } from '../../base/shared.js'
import type { LogProjection } from '../log/log-projection.js'
import type { Log } from '../log/log.js'
import { restoring, type DroppedBranch } from '../log/publisher-numbers.js'
import type { PublishersHost } from './host.js'

/**
 * The most publishers per `skip` entry. At about 100 bytes each, this keeps the entry near the maximum message size.
 */
const maxMarksPerEntry = 1_000

type Message = Pick<PendingEntry, 'body' | 'retain' | 'topic'>

/** Called once, when the entry is applied here for the first time. */
export type WhenApplied = (index: LogIndex) => void

export interface OwnEntriesNeeds extends Pick<Shared, 'platform' | 'random' | 'self'> {
  readonly host: Pick<PublishersHost, 'publishers'>
  readonly log: Pick<Log, 'lastNumber' | 'marksOf'>
  /** Queues entries for the log. Returns false, with no effect, if any of their sequence numbers is already used. */
  readonly uplink: {
    publish(run: EntryRun): boolean
    publishMessage(publisher: PublisherId, n: number, message: Message): boolean
  }
}

export class OwnEntries implements LogProjection {
  #count = 0
  readonly #waiting = new Map<number, WhenApplied>()

  constructor(private readonly needs: OwnEntriesNeeds) {}

  /**
   * @param whenApplied not supported for activities
   * @returns the entry's number
   */
  publish(kind: EntryKind, body: Uint8Array, whenApplied?: WhenApplied): number {
    const n = this.#publish({ kind, body })
    if (whenApplied !== undefined) this.#waiting.set(n, whenApplied)
    return n
  }

  publishJson(kind: EntryKind, body: object, whenApplied?: WhenApplied): void {
    this.publish(kind, this.needs.platform.encodeUtf8(JSON.stringify(body)), whenApplied)
  }

  /** @returns the entry's number */
  publishActivity(message: Message): number {
    const { self, uplink } = this.needs
    let n = ++this.#count
    // Skip numbers that are already taken, as in `#publish`.
    while (!uplink.publishMessage(self.publisher, n, message)) n = ++this.#count
    return n
  }

  /** Publishes a batch of messages. @param topics must give a topic for every message */
  publishLines(lines: FinishedLines, topics: readonly TopicStretch[]): void {
    const { self, uplink } = this.needs
    for (const run of runsOfLines(self.publisher, this.#count + 1, lines, topics))
      if (run.firstN === this.#count + 1 && uplink.publish(run)) this.#count = run.lastN
      else for (let k = 0; k < run.count; k++) this.publishActivity(run.pendingAt(k))
  }

  /**
   * Publishes `skip` entries, which advance publishers' sequence numbers past a gap. Each uses a fresh publisher id,
   * since an entry under this server's own id could itself be stuck behind a gap.
   */
  skip(marks: readonly PublisherMark[], origin?: DroppedBranch | typeof restoring): void {
    const { platform, uplink } = this.needs
    for (let from = 0; from < marks.length; from += maxMarksPerEntry) {
      const some = marks.slice(from, from + maxMarksPerEntry)
      const body = platform.encodeUtf8(JSON.stringify(origin === undefined ? some : [...some, origin]))
      uplink.publish(this.apart([{ kind: 'skip', body }])[0]!)
    }
  }

  /** Numbers these entries under a fresh publisher id, so that they need not wait for this server's earlier ones. */
  apart(entries: readonly Pick<PendingEntry, 'body' | 'kind'>[]): EntryRun[] {
    const { self, random } = this.needs
    const publisher = asPublisherId(`${self.id}/${random.below(2 ** 31).toString(36)}`)
    return entries.map((entry, k) => EntryRun.of({ publisher, n: k + 1, ...entry }))
  }

  /**
   * After a snapshot, runs the callbacks of this server's entries that it covers, since `apply` will never see those
   * entries.
   */
  endRestart(index: LogIndex): void {
    const { log, self } = this.needs
    this.#passed(log.lastNumber(self.publisher), index)
  }

  apply(entry: LogEntry, index: LogIndex): void {
    if (entry.kind === 'skip') return this.#skipped(entry, index)
    if (entry.publisher !== this.needs.self.publisher) return
    const whenApplied = this.#waiting.get(entry.n)
    this.#waiting.delete(entry.n)
    whenApplied?.(index)
  }

  /**
   * Handles a `skip` entry for entries of this server that were lost in a merge: runs their callbacks, and has the
   * broker republish its users' state.
   */
  #skipped(entry: LogEntry, index: LogIndex): void {
    const { log, self, host } = this.needs
    for (const [publisher, last] of log.marksOf(entry)) {
      if (publisher !== self.publisher) continue
      this.#passed(last, index)
      host.publishers.ownEntriesLost()
    }
  }

  /**
   * Publishes the entry under this server's next free sequence number. Numbers that another process has used under the
   * same server id are skipped, or the entry would be dropped as a duplicate.
   */
  #publish(entry: Omit<PendingEntry, 'publisher' | 'n'>): number {
    const { self, uplink } = this.needs
    let n = ++this.#count
    while (!uplink.publish(EntryRun.of({ publisher: self.publisher, n, ...entry }))) n = ++this.#count
    return n
  }

  #passed(last: number, index: LogIndex): void {
    for (const [n, whenApplied] of [...this.#waiting]) {
      if (n > last) continue
      this.#waiting.delete(n)
      whenApplied(index)
    }
  }
}
