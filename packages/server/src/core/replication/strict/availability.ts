/**
 * Decides whether a server in strict mode serves clients. If it has had no root that can commit for the heartbeat
 * timeout, it pauses: it admits no logins and no messages. If other servers may be committing without it, it then sends
 * its clients to them. A server without a parent makes this decision for its whole subtree.
 */
import type { Service } from '@jwp/protocol/internal'
import type { Shared } from '../../base/shared.js'
import type { LinkTable } from '../links/link-table.js'
import type { Timers } from '../links/timers.js'
import type { Children } from '../tree/children.js'
import type { RoleKeeper } from '../tree/role.js'
import type { Arbiter } from './arbiter.js'
import type { ReachCheck } from './reach-check.js'

/** Cap on the distinct reasons that are logged during one outage. */
const maxReported = 8

export interface AvailabilityNeeds extends Pick<Shared, 'options' | 'outbox' | 'time' | 'turnChanges'> {
  readonly links: Pick<LinkTable, 'lostHeardMs'>
  readonly timers: Pick<Timers, 'attachTimeoutMs' | 'graceMs' | 'pollMinMs'>
  readonly children: Pick<Children, 'count'>
  readonly role: Pick<RoleKeeper, 'parentLink'>
  readonly arbiter: Pick<Arbiter, 'patienceMs'>
  readonly reachCheck: Pick<ReachCheck, 'mayOthersCommit' | 'start' | 'stop'>
}

export class Availability {
  service: Service = 'off'
  /** When this server last stopped serving. It may have missed a ban since. */
  pausedMs = -Infinity
  /** Commits have been stalled for longer than the grace period. */
  isOverdue = false
  /** When this server starts refusing logins, or undefined while it is committing. */
  #pausesAtMs: number | undefined
  /**
   * When the grace period ends if commits stay stalled. `review` stores it, rather than it being computed on demand,
   * because the grace period scales with latencies that change between turns.
   */
  #endsAtMs = Infinity
  /** When we last received data from the neighbour that was just lost. */
  #lostHeardMs: number | undefined
  /** This server has reached another since commits stalled, so there may soon be a new root. */
  #hasReachedServer = false
  #hadAllMembers = false
  readonly #reported = new Set<string>()

  constructor(private readonly needs: AvailabilityNeeds) {}

  neighbourLost(): void {
    this.#lostHeardMs = this.needs.links.lostHeardMs
  }

  /** The search for a parent is delayed on purpose, so commits will not resume soon. */
  pauseNow(): void {
    this.#set(this.service === 'off' ? 'off' : 'paused', undefined)
  }

  serverReached(): void {
    this.#hasReachedServer = true
  }

  /** Adopts the service state that the parent has sent. */
  follow(service: Service, why: string | undefined): void {
    this.#pausesAtMs = undefined
    this.#lostHeardMs = undefined
    this.isOverdue = false
    this.needs.reachCheck.stop()
    this.#set(service, why)
  }

  /**
   * Updates the service state of a root or an orphan.
   * @param why why it cannot commit, or undefined if it can
   * @param hasAllMembers this root waits only for the disks of its children, so no other server can do better
   */
  review(why: string | undefined, hasAllMembers: boolean): void {
    const { time, options, timers, children, arbiter, reachCheck } = this.needs
    const { silenceLimitMs, heartbeatEveryMs } = options.timing
    const sinceMs = this.#lostHeardMs ?? time.nowMs
    this.#lostHeardMs = undefined
    if (why === undefined) return this.follow('on', undefined)
    if (this.#pausesAtMs === undefined) {
      // If the neighbour was lost through silence, the heartbeat timeout has already passed. Still allow a few round
      // trips to replace it before refusing logins.
      const leastMs = time.nowMs + Math.max(heartbeatEveryMs, timers.pollMinMs())
      this.#pausesAtMs = Math.max(sinceMs + silenceLimitMs, leastMs)
      this.#hasReachedServer = false
      this.#hadAllMembers = false
    }
    // A wait for disks does not use up the grace period.
    if (this.#hadAllMembers) this.#pausesAtMs = Math.max(this.#pausesAtMs, time.nowMs)
    this.#hadAllMembers = hasAllMembers
    this.#hasReachedServer ||= hasAllMembers
    // If a new root may soon be elected, keep clients connected for a grace period. Replacing a silent root takes two
    // rounds of polling, which does not justify disconnecting them all.
    // A server that has reached no other waits for one poll, since a busy machine is slow to connect.
    const isAlone = !this.#hasReachedServer && children.count === 0
    const graceMs = isAlone ? timers.attachTimeoutMs() : timers.graceMs() + arbiter.patienceMs
    this.#endsAtMs = this.#pausesAtMs + graceMs
    if (hasAllMembers) this.#endsAtMs = Infinity
    if (time.nowMs < this.#pausesAtMs) return
    this.isOverdue = time.nowMs >= this.#endsAtMs
    const isOff = this.service === 'off' || (this.isOverdue && reachCheck.mayOthersCommit)
    if (isOff || hasAllMembers) reachCheck.stop()
    else reachCheck.start()
    this.#set(isOff ? 'off' : 'paused', why)
  }

  nextDeadlineMs(): number | undefined {
    if (this.#pausesAtMs === undefined) return undefined
    if (this.service === 'on' || this.#reported.size === 0) return this.#pausesAtMs
    return this.service === 'off' || this.#hadAllMembers || this.isOverdue ? undefined : this.#endsAtMs
  }

  #set(service: Service, why: string | undefined): void {
    const { outbox, turnChanges, time } = this.needs
    const wasOn = this.service === 'on'
    if (wasOn && service !== 'on') this.pausedMs = time.nowMs
    if (service !== this.service) turnChanges.note()
    this.service = service
    if (service === 'on') {
      if (this.#reported.size > 0) outbox.report({ event: 'committing' })
      this.#reported.clear()
    } else if (why !== undefined && !this.#reported.has(why) && this.#reported.size < maxReported) {
      // A server with a parent logs only the first reason for an outage. The server at the top of its subtree logs any
      // later ones.
      if (this.needs.role.parentLink !== undefined && !wasOn) return
      this.#reported.add(why)
      outbox.report({ event: 'not-committing', info: why })
    }
  }
}
