/** Appends the log received from the parent, and acknowledges it. */
import type { EntryRun, LogIndex, LogRun, ServerMessageOf } from '@jwp/protocol'
import { numberAt, publisherAt, publisherEnd } from '@jwp/protocol/internal'
import type { Shared } from '../../base/shared.js'
import type { Commit } from '../commit/commit.js'
import type { StabilityDemand } from '../commit/stability-demand.js'
import type { StableIndex } from '../commit/stable-index.js'
import type { LinkTable } from '../links/link-table.js'
import type { LogFollower } from '../log/log-follower.js'
import type { Log } from '../log/log.js'
import type { OutboundQueue } from '../log/outbound-queue.js'
import type { PublisherExpiry } from '../publishers/publisher-expiry.js'
import type { Persistence } from '../storage/persistence.js'
import type { WallClock } from '../time/wall-clock.js'
import type { RoleKeeper } from '../tree/role.js'
import type { Terms } from '../tree/terms.js'
import type { ParentFound, TreeListener } from '../tree/tree-listener.js'
import type { Forks } from './forks.js'
import type { Truncation } from './truncation.js'
import type { Uplink } from './uplink.js'

export interface LogIntakeNeeds extends Pick<Shared, 'outbox'> {
  readonly links: Pick<LinkTable, 'send'>
  readonly commit: Pick<Commit, 'learned'>
  readonly stable: Pick<StableIndex, 'moveTo'>
  readonly wallClock: Pick<WallClock, 'received'>
  readonly persistence: Pick<Persistence, 'onceStored'>
  readonly forks: Pick<Forks, 'isQuarantined' | 'overtaken'>
  readonly log: Pick<Log, 'append' | 'base' | 'epochAt' | 'last' | 'lastEpochNumber' | 'marksOf'>
  readonly queue: Pick<OutboundQueue, 'removeUpTo' | 'size' | 'take'>
  readonly role: Pick<RoleKeeper, 'parentLink'>
  readonly terms: Pick<Terms, 'saw'>
  readonly demand: Pick<StabilityDemand, 'learned'>
  readonly truncation: Pick<Truncation, 'truncateTo' | 'replaced'>
  readonly uplink: Pick<Uplink, 'again' | 'held'>
  readonly expiry: Pick<PublisherExpiry, 'appended'>
  /** @throws RangeError when a snapshot must come first */
  readonly snapshotInstall: { logBegins(): void }
}

export class LogIntake implements TreeListener, LogFollower {
  /** The next ACK to the parent: this log equals the parent's up to here. */
  #dueAck: LogIndex | undefined
  /** Acknowledgements that wait for the disk, oldest first. */
  #unstoredAcks: { index: LogIndex }[] = []
  /**
   * How many previously logged messages the current LOG has replaced with different messages under the same sequence
   * numbers.
   */
  #replaced = 0

  constructor(private readonly needs: LogIntakeNeeds) {}

  /**
   * If the new parent is the root, acknowledges our log at once. That is skipped if the logs diverge before our oldest
   * entry, since a snapshot must come first.
   */
  parentFound({ answer, common }: ParentFound): void {
    if (answer.path.length === 1 && common >= this.needs.log.base) this.acknowledgeAll()
  }

  parentLost(): void {
    this.#dueAck = undefined
    this.#unstoredAcks = []
  }

  /** Pending acknowledgements must not cover truncated entries. */
  truncateTo(end: LogIndex): void {
    for (const ack of this.#unstoredAcks) ack.index = Math.min(ack.index, end)
  }

  restartAt(): void {
    // Nothing to do: the snapshot includes everything that was acknowledged.
  }

  /** @throws RangeError or LogGap when it does not continue our log */
  received(message: ServerMessageOf<'LOG'>): void {
    const { log, commit, truncation, uplink, stable, demand, snapshotInstall } = this.needs
    snapshotInstall.logBegins()
    if (message.from < 1) throw new RangeError('LOG begins before the first entry')
    if (message.from > log.last + 1)
      throw new RangeError(`LOG begins at ${message.from}, ours ends at ${log.last}`)
    const truncated: EntryRun[] = []
    let index = message.from
    for (const run of message.runs) {
      this.#reconcile(index, run, truncated)
      index += run.count
    }
    // Stale entries at the end of our log are normally truncated when conflicting ones arrive. In an idle cluster none
    // arrive, so the parent requests the truncation with `cut`.
    if (message.cut === true && message.runs.length === 0)
      truncated.push(...truncation.truncateTo(message.from - 1))
    if (truncated.length > 0) uplink.again(truncated)
    this.#reportReplaced()
    commit.learned(message.commit)
    if (message.held !== undefined) uplink.held(message.held)
    if (message.everywhere !== undefined) stable.moveTo(message.everywhere)
    if (message.prompt === true) demand.learned(index - 1)
    if (message.ack && message.runs.length > 0) this.#dueAck = index - 1
  }

  /**
   * Acknowledges our whole log without waiting for new entries. Call it when the parent is the root and our log is a
   * prefix of the root's. In an idle cluster, this server would otherwise not count as in sync until the next message,
   * and could replace a failed root only after the whole grace period.
   */
  acknowledgeAll(): void {
    this.#dueAck = this.needs.log.last
  }

  /** End of a turn: sends the due ACK once the entries are on our disk. */
  acknowledge(): void {
    if (this.#dueAck === undefined || this.needs.role.parentLink === undefined) return
    const ack = { index: this.#dueAck }
    this.#dueAck = undefined
    this.#unstoredAcks.push(ack)
    this.needs.persistence.onceStored(() => {
      // The parent has changed, so this acknowledgement is obsolete.
      if (this.#unstoredAcks[0] !== ack) return
      this.#unstoredAcks.shift()
      this.needs.links.send(this.needs.role.parentLink!, { type: 'ACK', index: ack.index })
    })
  }

  #reportReplaced(): void {
    if (this.#replaced > 0) this.needs.outbox.report({ event: 'messages-replaced', count: this.#replaced })
    this.#replaced = 0
  }

  #reconcile(first: LogIndex, run: LogRun, truncated: EntryRun[]): void {
    const { log, truncation } = this.needs
    let index = first
    const end = first + run.count
    while (index < end && index <= log.last && log.epochAt(index) === run.epoch) index++
    if (index === end) return
    if (index <= log.last) {
      if (index <= log.base) throw new RangeError(`LOG changes entry ${index}, which all servers had applied`)
      for (const removed of truncation.truncateTo(index - 1)) truncated.push(removed)
    }
    this.#append(run.slice(index - first))
  }

  #append(run: LogRun): void {
    const { log, queue, terms, expiry, wallClock } = this.needs
    log.append(run)
    expiry.appended(run)
    wallClock.received(run)
    terms.saw(log.lastEpochNumber)
    for (let k = 0; k < run.count && queue.size > 0;) k = this.#dequeue(run, k)
    if (run.kind !== 'skip') return
    for (let k = 0; k < run.count; k++)
      for (const [publisher, n] of log.marksOf(run.pendingAt(k))) queue.removeUpTo(publisher, n)
  }

  /**
   * Removes from the outbound queue one publisher's consecutive entries, starting at offset `from` of the run.
   * @returns the offset at which they end
   */
  #dequeue(run: LogRun, from: number): number {
    const { queue, truncation, forks } = this.needs
    const end = publisherEnd(run, from)
    const queued = queue.take(publisherAt(run, from), numberAt(run, from), end - from)
    if (forks.isQuarantined) forks.overtaken(queued, run)
    else if (queued.some(({ hadPlace }) => hadPlace))
      this.#replaced += truncation.replaced(queued, run.slice(from, end))
    return end
  }
}
