/**
 * Delays clients that are ahead of this server's log until it has caught up or the histories are known to diverge.
 * Otherwise they could get old messages as new ones, out of order.
 */
import { commonPrefix, lineageEnd, type Lineage } from '@jwp/protocol'
import type { ClientState } from './client-state.js'
import type { Decision, Decisions } from './decisions.js'
import type { TurnTime } from '../../turn-time.js'
import type { Timers } from '../../replication/tree/timers.js'
import type { Log } from '../../replication/log/log.js'
import type { Commit } from '../../replication/log/commit.js'
import type { RoleKeeper } from '../../replication/tree/role.js'
import type { Loads } from '../placement/loads.js'
import { earliest } from '../../earliest.js'

export interface CatchingUpNeeds {
  readonly time: TurnTime
  readonly timers: Pick<Timers, 'graceMs'>
  readonly decisions: Pick<Decisions, 'of'>
  readonly log: Pick<Log, 'last' | 'lineageUpTo'>
  readonly commit: Pick<Commit, 'applied'>
  readonly role: Pick<RoleKeeper, 'isRoot'>
  readonly loads: Pick<Loads, 'hasCaughtUp'>
  readonly quarantine: { readonly isOn: boolean }
}

interface Waiting {
  readonly decision: Decision
  /** The client's lineage; undefined: a new session. */
  readonly lineage: Lineage | undefined
  /** Timeout, since no server may have that history any more. */
  readonly untilMs: number
  readonly go: () => void
}

export class CatchingUp {
  readonly #needs: CatchingUpNeeds
  readonly #waiting = new Map<ClientState, Waiting>()

  constructor(needs: CatchingUpNeeds) {
    this.#needs = needs
  }

  get isWaiting(): boolean {
    return this.#waiting.size > 0
  }

  /**
   * Continues as soon as this server has caught up.
   * @param decide starts the pending request that the client waits for
   */
  wait(client: ClientState, lineage: Lineage | undefined, decide: () => Decision, go: () => void): void {
    if (this.#knowsAsMuch(lineage)) return go()
    const { time, timers } = this.#needs
    const untilMs = lineage === undefined ? Infinity : time.nowMs + timers.graceMs()
    this.#waiting.set(client, {
      decision: this.#needs.decisions.of(client) ?? decide(),
      lineage,
      untilMs,
      go,
    })
  }

  /** Once per turn. */
  advance(): void {
    if (this.#waiting.size === 0) return
    for (const [client, { decision, lineage, untilMs, go }] of [...this.#waiting]) {
      const isOver = this.#needs.decisions.of(client) !== decision
      if (!isOver && this.#needs.time.nowMs < untilMs && !this.#knowsAsMuch(lineage)) continue
      this.#waiting.delete(client)
      if (!isOver) go()
    }
  }

  nextDeadlineMs(): number | undefined {
    if (this.#waiting.size === 0) return undefined
    let nextMs: number | undefined
    for (const { untilMs } of this.#waiting.values()) nextMs = earliest(nextMs, untilMs)
    return nextMs
  }

  #knowsAsMuch(lineage: Lineage | undefined): boolean {
    const { log, commit, role, loads } = this.#needs
    const { applied } = commit
    // A new client has no position, and would treat the whole log as new.
    if (lineage === undefined) return loads.hasCaughtUp() && !this.#needs.quarantine.isOn
    if (lineageEnd(lineage) <= applied || commonPrefix(lineage, log.lineageUpTo(applied)) < applied)
      return true
    // A root has no upstream to catch up from.
    return role.isRoot && applied === log.last
  }
}
