/**
 * Drains a server so that it can be stopped without disruption. It stays in the tree, redirects its clients to reserved
 * slots, and hands off its children. New clients are served until they can be moved, so the last server keeps working
 * even when drained.
 */
import type { ClientState } from '../sessions/client-state.js'
import type { Sessions } from '../sessions/sessions.js'
import type { Outbox } from '../../outbox.js'
import type { Children } from '../../replication/tree/children.js'
import type { ChildHandover } from '../../replication/tree/child-handover.js'
import type { Membership } from '../../replication/tree/membership.js'
import type { RoleKeeper } from '../../replication/tree/role.js'
import type { TurnTime } from '../../turn-time.js'
import type { Movable } from './movable.js'
import { redirect, type RedirectingNeeds } from './redirecting.js'
import type { DrainTargets } from './drain-targets.js'

export interface DrainingNeeds extends RedirectingNeeds {
  readonly time: TurnTime
  readonly role: Pick<RoleKeeper, 'drain' | 'isDraining' | 'isLeaving' | 'isOrphan' | 'isRoot'>
  readonly children: Pick<Children, 'count'>
  readonly sessions: Pick<Sessions, 'all' | 'close' | 'count'>
  readonly movable: Pick<Movable, 'isIdleVisitor' | 'canMove'>
  readonly drainTargets: Pick<
    DrainTargets,
    'answeredCount' | 'ask' | 'end' | 'isKnown' | 'nextDeadlineMs' | 'promised'
  >
  readonly childHandover: Pick<ChildHandover, 'advance'>
  readonly membership: Pick<Membership, 'changed'>
  readonly outbox: Pick<Outbox, 'push' | 'report' | 'sendToClient'>
}

export interface DrainProgress {
  readonly isOn: boolean
  /** The server can be stopped without disruption. */
  readonly isDone: boolean
  /** Logged-in clients. */
  readonly clients: number
  readonly children: number
  readonly isRoot: boolean
  /** What blocks progress, if anything. */
  readonly waitsFor?: string
}

/** Clients redirected per round, since they all log in at once. */
const maxPerRound = 500
/** Pause between rounds. */
const pauseMs = 200

export class Draining {
  readonly #needs: DrainingNeeds
  /** Waiting for reservations from other servers. */
  #isAsking = false
  #nextRoundMs = 0
  #isDone = false
  /** Why the last round moved no client. */
  #whyBlocked: string | undefined

  constructor(needs: DrainingNeeds) {
    this.#needs = needs
  }

  /** @param request the shell's request id, repeated in the answer */
  set(request: number, isOn: boolean): void {
    const { role, children, outbox, membership } = this.#needs
    const info = isOn ? this.#whyNot() : undefined
    outbox.push({ type: 'answer-operator', request, ...(info === undefined ? {} : { info }) })
    if (info !== undefined || isOn === role.isDraining) return
    role.drain(isOn)
    this.#isDone = false
    this.#whyBlocked = undefined
    this.#nextRoundMs = 0
    membership.changed()
    outbox.report(isOn ? { event: 'draining', children: children.count } : { event: 'drain-ended' })
    if (!isOn) this.#stopAsking()
  }

  /** Runs at the end of a turn, after delivery. */
  advance(): void {
    const { role, childHandover } = this.#needs
    if (!role.isDraining || role.isLeaving) return
    childHandover.advance()
    if (role.isOrphan) return this.#stopAsking()
    if (this.#isAsking) this.#redirectClients()
    else this.#startRound()
  }

  calendarMoved(): void {
    // A shutdown has its own requests pending, and no time to repeat them.
    if (!this.#needs.role.isLeaving) this.#stopAsking()
  }

  nextDeadlineMs(): number | undefined {
    const { role, sessions, drainTargets } = this.#needs
    if (!role.isDraining || role.isLeaving || role.isOrphan) return undefined
    if (this.#isAsking) return drainTargets.nextDeadlineMs()
    return sessions.count > 0 ? this.#nextRoundMs : undefined
  }

  get progress(): DrainProgress {
    const { role, children } = this.#needs
    const clients = this.#members().length
    const isOn = role.isDraining
    const isDone = isOn && clients === 0 && children.count === 0 && !role.isRoot && !role.isOrphan
    const { isRoot } = role
    const waitsFor = isOn && !isDone ? this.#whyWaiting(clients) : undefined
    const about = { isOn, isDone, clients, children: children.count, isRoot }
    return waitsFor === undefined ? about : { ...about, waitsFor }
  }

  #whyNot(): string | undefined {
    const { role, children } = this.#needs
    if (role.isLeaving) return 'this server is already shutting down'
    if (role.isRoot && children.count === 0)
      return 'cannot drain the only server of a cluster: start another one first'
    return undefined
  }

  #whyWaiting(clients: number): string | undefined {
    const { role, children } = this.#needs
    if (role.isOrphan) return 'it is looking for a parent'
    if (role.isRoot && children.count === 0) return 'no other server is left in the cluster'
    if (clients > 0 && this.#whyBlocked !== undefined) return this.#whyBlocked
    if (role.isRoot) return 'it is the root, and no other server has the complete log yet'
    return undefined
  }

  /** Starts a round: requests slots for the clients that can move. */
  #startRound(): void {
    const { time, sessions, movable, drainTargets, children, role } = this.#needs
    if (sessions.count > 0 && time.nowMs < this.#nextRoundMs) return
    this.#nextRoundMs = time.nowMs + pauseMs
    const members = this.#members()
    this.#noteDone(members.length === 0 && children.count === 0 && !role.isRoot)
    for (const client of members) if (movable.isIdleVisitor(client)) sessions.close(client)
    const ready = this.#ready()
    if (ready.length > 0) {
      drainTargets.ask(Math.min(ready.length, maxPerRound))
      this.#isAsking = true
      this.#redirectClients()
    } else if (members.length > 0) this.#whyBlocked = 'the remaining clients are not reading'
  }

  /** Redirects clients once all requests for slots are answered. */
  #redirectClients(): void {
    const { time, drainTargets } = this.#needs
    if (!drainTargets.isKnown) return
    this.#isAsking = false
    this.#nextRoundMs = time.nowMs + pauseMs
    const slots = drainTargets.promised()
    this.#whyBlocked =
      slots.length > 0
        ? undefined
        : drainTargets.answeredCount > 0
          ? 'no other server has capacity for the remaining clients'
          : 'no other server is reachable'
    for (const [at, client] of this.#ready().slice(0, slots.length).entries())
      redirect(this.#needs, client, slots[at]!)
  }

  /** Excludes publish-only clients: they know no other server, and are closed when idle. */
  #ready(): ClientState[] {
    return this.#members().filter(
      (client) => client.capabilities.receivesMessages && this.#needs.movable.canMove(client),
    )
  }

  #members(): ClientState[] {
    return [...this.#needs.sessions.all()].filter(({ member }) => member !== undefined)
  }

  #stopAsking(): void {
    if (this.#isAsking) this.#needs.drainTargets.end()
    this.#isAsking = false
  }

  #noteDone(isDone: boolean): void {
    if (isDone && !this.#isDone) this.#needs.outbox.report({ event: 'drained' })
    this.#isDone = isDone
  }
}
