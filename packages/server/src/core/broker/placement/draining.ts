/**
 * An operator is about to stop this server, and wants nobody to notice. It stays a member of the tree, and holds less
 * and less: its clients are sent to servers that have promised room for them, and what hangs below it is handed on. A
 * client that comes all the same is served until there is a place for it. So a drained server that is the last one
 * left goes on as ever.
 */
import type { ClientState } from '../sessions/client-state.js'
import type { Sessions } from '../sessions/sessions.js'
import type { Outbox } from '../../outbox.js'
import type { Children } from '../../replication/tree/children.js'
import type { HandingOn } from '../../replication/tree/handing-on.js'
import type { Membership } from '../../replication/tree/membership.js'
import type { RoleKeeper } from '../../replication/tree/role.js'
import type { TurnTime } from '../../turn-time.js'
import type { Movable } from './movable.js'
import { redirect, type RedirectingNeeds } from './redirecting.js'
import type { Refuge } from './refuge.js'

export interface DrainingNeeds extends RedirectingNeeds {
  readonly time: TurnTime
  readonly role: Pick<RoleKeeper, 'drain' | 'isDraining' | 'isLeaving' | 'isOrphan' | 'isRoot'>
  readonly children: Pick<Children, 'count'>
  readonly sessions: Pick<Sessions, 'all' | 'close' | 'count'>
  readonly movable: Pick<Movable, 'isIdleVisitor' | 'mayGo'>
  readonly refuge: Pick<Refuge, 'answeredCount' | 'ask' | 'end' | 'isKnown' | 'nextDeadlineMs' | 'promised'>
  readonly handingOn: Pick<HandingOn, 'advance'>
  readonly membership: Pick<Membership, 'changed'>
  readonly outbox: Pick<Outbox, 'push' | 'report' | 'sendToClient'>
}

/** For whoever waits until the server may be stopped. */
export interface DrainProgress {
  readonly isOn: boolean
  /** Nobody would notice if it stopped now. */
  readonly isDone: boolean
  /** That are logged in. */
  readonly clients: number
  readonly children: number
  readonly isRoot: boolean
  /** Why it does not get on, in words; absent: it does, or is done. */
  readonly waitsFor?: string
}

/** Clients sent away at once: they all log in elsewhere in the next moment. */
const mostAtOnce = 500
/** Between two looks at who is left, in milliseconds. */
const pauseMs = 200

export class Draining {
  readonly #needs: DrainingNeeds
  /** Others are being asked for room. */
  #isAsking = false
  #nextLookMs = 0
  #isDone = false
  /** Why nobody could go the last time. */
  #whyNobodyWent: string | undefined

  constructor(needs: DrainingNeeds) {
    this.#needs = needs
  }

  /** An operator wants this. @param request the shell's number of it, which the answer names */
  set(request: number, isOn: boolean): void {
    const { role, children, outbox, membership } = this.#needs
    const info = isOn ? this.#whyNot() : undefined
    outbox.push({ type: 'answer-operator', request, ...(info === undefined ? {} : { info }) })
    if (info !== undefined || isOn === role.isDraining) return
    role.drain(isOn)
    this.#isDone = false
    this.#whyNobodyWent = undefined
    this.#nextLookMs = 0
    membership.changed()
    outbox.report(isOn ? { event: 'draining', children: children.count } : { event: 'drain-ended' })
    if (!isOn) this.#stopAsking()
  }

  /** End of a turn, when what was applied has been delivered. */
  advance(): void {
    const { role, handingOn } = this.#needs
    if (!role.isDraining || role.isLeaving) return
    handingOn.advance()
    if (role.isOrphan) return this.#stopAsking()
    if (this.#isAsking) this.#sendAway()
    else this.#look()
  }

  calendarMoved(): void {
    // A server that leaves has asked anew, and has no time to do so again.
    if (!this.#needs.role.isLeaving) this.#stopAsking()
  }

  nextDeadlineMs(): number | undefined {
    const { role, sessions, refuge } = this.#needs
    if (!role.isDraining || role.isLeaving || role.isOrphan) return undefined
    if (this.#isAsking) return refuge.nextDeadlineMs()
    return sessions.count > 0 ? this.#nextLookMs : undefined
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
    if (clients > 0 && this.#whyNobodyWent !== undefined) return this.#whyNobodyWent
    if (role.isRoot) return 'it is the root, and no other server has the complete log yet'
    return undefined
  }

  /** Who is left, and could go now? */
  #look(): void {
    const { time, sessions, movable, refuge, children, role } = this.#needs
    if (sessions.count > 0 && time.nowMs < this.#nextLookMs) return
    this.#nextLookMs = time.nowMs + pauseMs
    const members = this.#members()
    this.#noteDone(members.length === 0 && children.count === 0 && !role.isRoot)
    for (const client of members) if (movable.isIdleVisitor(client)) sessions.close(client)
    const ready = this.#ready()
    if (ready.length > 0) {
      refuge.ask(Math.min(ready.length, mostAtOnce))
      this.#isAsking = true
      this.#sendAway()
    } else if (members.length > 0) this.#whyNobodyWent = 'the remaining clients are not reading'
  }

  /** As soon as all have answered who were asked for room. */
  #sendAway(): void {
    const { time, refuge } = this.#needs
    if (!refuge.isKnown) return
    this.#isAsking = false
    this.#nextLookMs = time.nowMs + pauseMs
    const places = refuge.promised()
    this.#whyNobodyWent =
      places.length > 0
        ? undefined
        : refuge.answeredCount > 0
          ? 'no other server has capacity for the remaining clients'
          : 'no other server is reachable'
    for (const [at, client] of this.#ready().slice(0, places.length).entries())
      redirect(this.#needs, client, places[at]!)
  }

  /** Visitors know of no other server: they end by themselves, or when they are idle. */
  #ready(): ClientState[] {
    return this.#members().filter(
      (client) => client.capabilities.receivesMessages && this.#needs.movable.mayGo(client),
    )
  }

  #members(): ClientState[] {
    return [...this.#needs.sessions.all()].filter(({ member }) => member !== undefined)
  }

  #stopAsking(): void {
    if (this.#isAsking) this.#needs.refuge.end()
    this.#isAsking = false
  }

  #noteDone(isDone: boolean): void {
    if (isDone && !this.#isDone) this.#needs.outbox.report({ event: 'drained' })
    this.#isDone = isDone
  }
}
