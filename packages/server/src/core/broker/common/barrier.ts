/**
 * A read barrier: publishes an empty entry and waits until it is applied. This server's tables then hold every write
 * that any server had acknowledged before the request. Requests share entries, so their cost does not grow with their
 * number.
 */
import type { LogIndex } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { ReplicationServices } from '../../replication/services.js'

type BarrierNeeds = Pick<Shared, 'options' | 'time'> &
  Pick<ReplicationServices, 'children' | 'commit' | 'liveness' | 'log' | 'mode' | 'ownEntries' | 'role'>
/** The number of waiting requests at which abandoned ones are first removed. */
const pruneEvery = 1_024
/** How long `catchUp` waits. A server that cannot commit an entry in this time is probably cut off. */
const catchUpWithinMs = 2_000

export interface BarrierWaiter {
  isAlive(): boolean
  /**
   * Called when everything logged before the request has been applied.
   * @param index the log index that the tables have reached. `commit.applied` may be higher, since this is called while
   * a turn's entries are being applied.
   */
  passed(index: LogIndex): void
}

interface BarrierEntry {
  readonly begunMs: number
  readonly waiters: BarrierWaiter[]
  /** The waiters of `catchUp`, which stop waiting after `catchUpWithinMs`. */
  readonly timed: BarrierWaiter[]
}

export class Barrier {
  /** The entries that are not applied yet, oldest first. */
  readonly #pending: BarrierEntry[] = []
  /** The entry published in this turn. It has not left the server, so later requests of this turn can share it. */
  #unsent: BarrierEntry | undefined
  #next: BarrierWaiter[] = []
  #pruneAt = pruneEvery
  /** When the last long stall ended that this server has caught up after. */
  #recoveredStallMs = -Infinity
  #lastRecovery = { stallMs: -Infinity, askedMs: -Infinity }

  constructor(private readonly needs: BarrierNeeds) {}

  /** Waits however long it takes. Requests that arrive while an entry is in flight share the next one. */
  ask(waiter: BarrierWaiter): void {
    if (this.#next.length >= this.#pruneAt) {
      this.#next = this.#next.filter((each) => each.isAlive())
      this.#pruneAt = Math.max(pruneEvery, 2 * this.#next.length)
    }
    this.#next.push(waiter)
    if (!this.#isInFlight()) this.#begin()
  }

  /**
   * Like `ask`, for a request that a cut-off server must answer too, from the state that it has. The requests of one
   * turn share an entry, which precedes whatever this server publishes after them.
   * @returns false if there is nothing to wait for. The waiter is then not called.
   */
  catchUp(waiter: BarrierWaiter): boolean {
    if (this.#knowsAll()) return false
    const isCutOff = this.needs.time.nowMs >= (this.#pending[0]?.begunMs ?? Infinity) + catchUpWithinMs
    if (!isCutOff) (this.#unsent ?? this.#begin()).timed.push(waiter)
    else if (!this.#isInFlight()) this.#begin()
    return !isCutOff
  }

  /** When the last long stall of this process ended, or when it last lost its committing root, whichever is later. */
  get lastStallMs(): number {
    const { liveness, mode } = this.needs
    return Math.max(liveness.longStallEndedMs, mode.strict?.availability.pausedMs ?? -Infinity)
  }

  /** Whether this server may have missed changes, such as a ban, in that stall. */
  get isBehindAfterStall(): boolean {
    return this.lastStallMs > this.#recoveredStallMs
  }

  /** Makes `isBehindAfterStall` false once an entry has been applied. Call it for as long as input waits for that. */
  catchUpAfterStall(): void {
    if (!this.isBehindAfterStall) return
    const { options, time } = this.needs
    const stallMs = this.lastStallMs
    const last = this.#lastRecovery
    if (last.stallMs === stallMs && time.nowMs < last.askedMs + options.timing.decideWithinMs) return
    this.#lastRecovery = { stallMs, askedMs: time.nowMs }
    this.ask({
      isAlive: () => this.lastStallMs === stallMs,
      passed: () => void (this.#recoveredStallMs = stallMs),
    })
  }

  /** Gives the waiter an entry of its own, so that it is called between this server's earlier and later messages. */
  mark(waiter: BarrierWaiter): void {
    this.needs.ownEntries.publish('barrier', new Uint8Array(0), (index) => pass([waiter], index))
  }

  /** Call when this turn's entries have been ordered or forwarded. */
  sent(): void {
    this.#unsent = undefined
  }

  tick(): void {
    const { commit, time } = this.needs
    for (const { begunMs, timed } of this.#pending)
      if (time.nowMs >= begunMs + catchUpWithinMs) pass(timed.splice(0), commit.applied)
  }

  nextDeadlineMs(): number | undefined {
    if (this.#pending.length === 0) return undefined
    const first = this.#pending.find(({ timed }) => timed.length > 0)
    return first && first.begunMs + catchUpWithinMs
  }

  /** Whether this is a single server that has applied its whole log. One with a record may have been replaced. */
  #knowsAll(): boolean {
    const { children, commit, log, mode, role } = this.needs
    const hasRecord = mode.strict?.clusterMode.isUndecided === false
    return role.isRoot && children.count === 0 && commit.applied === log.last && !hasRecord
  }

  /** Whether an entry is pending. One that has timed out does not count, so that a lost entry cannot block later ones. */
  #isInFlight(): boolean {
    const { time, options } = this.needs
    return time.nowMs - (this.#pending.at(-1)?.begunMs ?? -Infinity) < options.timing.decideWithinMs
  }

  #begin(): BarrierEntry {
    const entry: BarrierEntry = { begunMs: this.needs.time.nowMs, waiters: this.#next, timed: [] }
    this.#next = []
    this.#pending.push((this.#unsent = entry))
    this.needs.ownEntries.publish('barrier', new Uint8Array(0), (index) => {
      const passed = this.#pending.splice(0, this.#pending.indexOf(entry) + 1)
      if (this.#next.length > 0 && !this.#isInFlight()) this.#begin()
      for (const { waiters, timed } of passed) pass([...waiters, ...timed], index)
    })
    return entry
  }
}

function pass(waiters: readonly BarrierWaiter[], index: LogIndex): void {
  for (const waiter of waiters) if (waiter.isAlive()) waiter.passed(index)
}
