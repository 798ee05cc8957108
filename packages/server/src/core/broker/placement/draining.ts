/**
 * Drains a server so that it can be stopped without disruption. It stays in the tree, redirects its clients to reserved
 * slots, and hands off its children. New clients are served until they can be moved, so the last server keeps working
 * even when drained. A server whose disk has stalled drains without a request, but only while that disk is slow. In
 * strict mode, a drain is done only while the other servers can commit without this one.
 */
import type { Address } from '@jwp/protocol'
import { earliest } from '../../base/earliest.js'
import type { Shared } from '../../base/shared.js'
import type { ReplicationServices } from '../../replication/services.js'
import type { ClientOutput } from '../common/client-outbox.js'
import type { ClientState } from '../common/client-state.js'
import { closeInSteps } from '../sessions/close-in-steps.js'
import type { Sessions } from '../sessions/sessions.js'
import type { Movable } from './movable.js'
import { redirect, type RedirectingNeeds } from './redirecting.js'
import type { DrainTargets } from './drain-targets.js'
import type { Copier } from '../history/copying/copier.js'
import type { Loads } from './loads.js'

export type DrainingNeeds = Pick<Shared, 'time' | 'turnBudget'> &
  Pick<ReplicationServices, 'childHandover' | 'children' | 'diskWatch' | 'membership' | 'mode' | 'role'> &
  RedirectingNeeds & {
    readonly outbox: Pick<ClientOutput, 'adapter' | 'push' | 'report'>
    readonly sessions: Pick<Sessions, 'all' | 'close' | 'count'>
    readonly copier: Pick<Copier, 'servesUntilMs'>
    readonly movable: Pick<Movable, 'isIdlePublisher' | 'canMove'>
    readonly drainTargets: Pick<
      DrainTargets,
      'answeredCount' | 'ask' | 'end' | 'isKnown' | 'nextDeadlineMs' | 'promised'
    >
    readonly loads: Pick<Loads, 'totals'>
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
/**
 * A requested drain disconnects the clients that cannot be redirected over this many rounds, but at least this many in
 * each. Their reconnections would otherwise saturate the other servers, and delay those servers' own clients.
 */
const disconnects = { rounds: 50, leastPerRound: 20 }
/** An older promise of slots says too little about the other server's disk and capacity. */
const spareForMs = 1_000
/** Strict mode: the pause between checks while the cluster needs this server, and while it does not. */
const recheckMs = { needed: 500, spare: 2_000 }
const unchecked = 'checking that the other servers can commit without it'

export class Draining {
  /** Whether this server is waiting for other servers to reserve slots for its clients. */
  #isAsking = false
  #nextRoundMs = 0
  #isDone = false
  /** Why the last round moved no client. */
  #whyBlocked: string | undefined
  /** The unused slots of a round that takes several turns. */
  #slots: Address[] | undefined
  /** The slots of the last round that no redirected client has taken. */
  #spareSlots = 0
  #spareUntilMs = 0
  #disconnectsPerRound = disconnects.leastPerRound
  /** Counts cancellations of the drain, which also cancel drain requests that are still being checked. */
  #undos = 0
  /** Strict mode: the latest check of whether the cluster needs this server. `nextMs` is absent while it runs. */
  #check: { readonly whyNeeded: string | undefined; readonly nextMs?: number } | undefined

  constructor(private readonly needs: DrainingNeeds) {}

  /**
   * Starts or cancels the drain. In strict mode, each request to drain checks that the cluster can commit without this
   * server. If a repeated request fails that check, the running drain continues, but is not reported as done.
   * @param request the shell's request id, repeated in the answer
   */
  set(request: number, isOn: boolean): void {
    const { role } = this.needs
    const { strict } = this.needs.mode
    const undos = isOn ? this.#undos : ++this.#undos
    if (!isOn || strict === undefined || this.#whyNot() !== undefined) return this.#set(request, isOn)
    // A server without a parent cannot ask the root whether it may drain. It starts draining, and is checked once it
    // has reattached.
    if (role.isOrphan && !role.isDrainRequested) return this.#set(request, true)
    strict.checkReplaceable((whyNeeded) => {
      if (whyNeeded !== undefined) this.#checked(whyNeeded)
      this.#set(request, true, undos === this.#undos ? whyNeeded : 'the drain was cancelled')
    })
  }

  #set(request: number, isOn: boolean, refusal?: string): void {
    const { role, children, outbox, membership } = this.needs
    const info = isOn ? (refusal ?? this.#whyNot()) : undefined
    outbox.push({ type: 'answer-operator', request, ...(info === undefined ? {} : { info }) })
    if (info !== undefined || isOn === role.isDrainRequested) return
    role.drain(isOn)
    this.#isDone = false
    this.#whyBlocked = undefined
    this.#check = undefined
    this.#nextRoundMs = 0
    this.#spareSlots = 0
    const share = Math.ceil(this.needs.sessions.count / disconnects.rounds)
    this.#disconnectsPerRound = Math.max(disconnects.leastPerRound, share)
    membership.changed()
    outbox.report(isOn ? { event: 'draining', children: children.count } : { event: 'drain-ended' })
    if (!isOn) this.#stopAsking()
  }

  /** Runs at the end of a turn, after delivery. */
  advance(): void {
    const { role, childHandover } = this.needs
    if (role.isLeaving) return
    if (!this.#isMoving) return this.#stopAsking()
    childHandover.advance()
    this.#checkIfDue()
    if (role.isOrphan) return this.#stopAsking()
    if (this.#slots !== undefined) this.#fill(this.#slots)
    else if (this.#isAsking) this.#redirectClients()
    else this.#startRound()
  }

  get #isMoving(): boolean {
    return this.needs.role.isDrainRequested || this.needs.diskWatch.callsForHandover
  }

  /**
   * How many clients that cannot be redirected may be disconnected. Without capacity elsewhere they would only come
   * back.
   */
  takeSpareSlots(): number {
    const slots = this.#isMoving && this.needs.time.nowMs <= this.#spareUntilMs ? this.#spareSlots : 0
    this.#spareSlots = 0
    return slots
  }

  wallClockMoved(): void {
    // Do not cancel slot requests during a shutdown, which has no time to repeat them.
    if (!this.needs.role.isLeaving) this.#stopAsking()
  }

  nextDeadlineMs(): number | undefined {
    const { role } = this.needs
    if (!this.#isMoving || role.isLeaving || role.isOrphan) return undefined
    return earliest(this.#roundDeadlineMs(), this.#check?.nextMs)
  }

  #roundDeadlineMs(): number | undefined {
    const { sessions, drainTargets } = this.needs
    if (this.#isAsking) return drainTargets.nextDeadlineMs()
    if (sessions.count > 0) return this.#nextRoundMs
    return this.#isCopied ? this.needs.copier.servesUntilMs : undefined
  }

  get progress(): DrainProgress {
    const { role, children } = this.needs
    const clients = this.#members().length
    const isOn = role.isDrainRequested
    const isEmpty = clients === 0 && children.count === 0 && !role.isRoot
    const isDone = isOn && isEmpty && !role.isOrphan && !this.#isCopied && this.whyNeeded === undefined
    const { isRoot } = role
    const waitsFor = isOn && !isDone ? this.#whyWaiting(clients) : undefined
    const about = { isOn, isDone, clients, children: children.count, isRoot }
    return waitsFor === undefined ? about : { ...about, waitsFor }
  }

  /** Strict mode: why this draining server must not be stopped, even if it is empty. */
  get whyNeeded(): string | undefined {
    const { role } = this.needs
    const { strict } = this.needs.mode
    if (strict === undefined || !role.isDrainRequested) return undefined
    return this.#check === undefined ? unchecked : this.#check.whyNeeded
  }

  /**
   * Checks whether the cluster can commit without this server. This starts only once the server is a leaf, because
   * handing over its children changes the tree.
   */
  #checkIfDue(): void {
    const { role, children, time } = this.needs
    const { strict } = this.needs.mode
    if (strict === undefined) return
    if (!role.isDrainRequested || role.parentLink === undefined || children.count > 0) this.#check = undefined
    else if (this.#check === undefined || time.nowMs >= (this.#check.nextMs ?? Infinity)) {
      const running = (this.#check = { whyNeeded: this.whyNeeded })
      strict.checkReplaceable((whyNeeded) => {
        if (this.#check === running) this.#checked(whyNeeded)
      })
    }
  }

  #checked(whyNeeded: string | undefined): void {
    const { time, outbox } = this.needs
    if (this.#isDone && whyNeeded !== undefined)
      outbox.report({ event: 'warning', info: `no longer safe to stop: ${whyNeeded}` })
    this.#check = { whyNeeded, nextMs: time.nowMs + recheckMs[whyNeeded === undefined ? 'spare' : 'needed'] }
  }

  /** Whether another server is copying history from this one, which may have the only copy. */
  get #isCopied(): boolean {
    return this.needs.time.nowMs < this.needs.copier.servesUntilMs
  }

  #whyNot(): string | undefined {
    const { role, children, loads } = this.needs
    const { strict } = this.needs.mode
    if (role.isLeaving) return 'this server is already shutting down'
    if (role.isRoot && children.count === 0)
      return 'cannot drain the only server of a cluster: start another one first'
    if (strict === undefined || role.isDraining) return undefined
    const { minInSync, members } = strict.status
    // With --no-balance, servers announce no loads and their total is 0, so count the strict-mode members instead.
    if ((loads.totals.servers || members.length) <= minInSync)
      return `the cluster cannot commit without this server (--min-in-sync is ${minInSync}): start another one first`
    return undefined
  }

  #whyWaiting(clients: number): string | undefined {
    const { role, children } = this.needs
    if (role.isOrphan) return 'it is looking for a parent'
    if (role.isRoot && children.count === 0) return 'no other server is left in the cluster'
    if (clients > 0 && this.#whyBlocked !== undefined) return this.#whyBlocked
    if (role.isRoot) return 'it is the root, and no other server has the complete log yet'
    return this.#isCopied ? 'another server is copying its history' : this.whyNeeded
  }

  /** Starts a round: requests slots for the clients that can move. */
  #startRound(): void {
    const { time, sessions, movable, drainTargets, outbox, role } = this.needs
    if (sessions.count > 0 && time.nowMs < this.#nextRoundMs) return
    this.#nextRoundMs = time.nowMs + pauseMs
    const members = this.#members()
    this.#noteDone(this.progress.isDone)
    if (role.isDrainRequested) this.#closeIdlePublishers()
    const needsSlot = (client: ClientState): boolean =>
      outbox.adapter?.owns(client.id) === true || (!role.isDrainRequested && movable.isIdlePublisher(client))
    const mostDisconnects = role.isDrainRequested ? this.#disconnectsPerRound : Infinity
    const wanted = this.#ready().length + Math.min(members.filter(needsSlot).length, mostDisconnects)
    if (wanted > 0) {
      drainTargets.ask(Math.min(wanted, maxPerRound), !role.isDrainRequested)
      this.#isAsking = true
      this.#redirectClients()
    } else if (members.length > 0) this.#whyBlocked = 'the remaining clients are not reading'
  }

  /** Redirects clients once all requests for slots are answered. */
  #redirectClients(): void {
    const { time, drainTargets } = this.needs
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
    this.#spareSlots = 0
    if (slots.length > 0) this.#fill([...slots])
  }

  #fill(slots: Address[]): void {
    const { time, turnBudget } = this.needs
    const moving = this.#ready().slice(0, slots.length)
    const isDone = closeInSteps(turnBudget, moving, (client) => redirect(this.needs, client, slots.shift()!))
    this.#slots = isDone ? undefined : slots
    if (!isDone) return
    this.#spareSlots = slots.length
    this.#spareUntilMs = time.nowMs + spareForMs
    this.#closeIdlePublishers()
  }

  /** Those for which the budget does not suffice wait for the next round. */
  #closeIdlePublishers(): void {
    const { movable, sessions, turnBudget } = this.needs
    const idle = this.#members().filter((client) => movable.isIdlePublisher(client))
    closeInSteps(turnBudget, idle, (client) => sessions.close(client, { reason: 'server-shutdown' }))
  }

  /**
   * The clients that can be redirected. Publish-only clients are excluded: they know no other server, and are closed
   * when idle.
   */
  #ready(): ClientState[] {
    return this.#members().filter(
      (client) => client.capabilities.receivesMessages && this.needs.movable.canMove(client),
    )
  }

  #members(): ClientState[] {
    return [...this.needs.sessions.all()].filter(({ member }) => member !== undefined)
  }

  #stopAsking(): void {
    if (this.#isAsking) this.needs.drainTargets.end()
    this.#isAsking = false
    this.#slots = undefined
  }

  #noteDone(isDone: boolean): void {
    if (isDone && !this.#isDone) this.needs.outbox.report({ event: 'drained' })
    this.#isDone = isDone
  }
}
