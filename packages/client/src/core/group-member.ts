/** One consumer: its membership on the current connection, its jobs, and how it stops. */
import { isTemporary, type RefusalCode } from '@jwp/protocol'
import type { ConsumerEnd, JobEffect } from './effects.js'
import type { ConsumeRequest, JobResult } from './inputs.js'
import type { Outbox } from './outbox.js'

export interface GroupMemberNeeds {
  readonly time: { readonly nowMs: number }
  readonly outbox: Pick<Outbox, 'push' | 'report' | 'send'>
}

/** Job numbers are valid only within one of these. */
interface Membership {
  readonly id: number
  state: 'joining' | 'joined' | 'leaving'
  /** What the server was last told. */
  capacity: number
  wasResized: boolean
  running: number
  /** The server may exceed the capacity after a merge. */
  readonly waiting: JobEffect[]
}

type Outcomes = Partial<Record<'done' | 'failed' | 'returned', readonly number[]>>

const rejoinAfterMs = 1_000

export class GroupMember {
  #membership: Membership | undefined
  /** Handlers, including those of earlier memberships. */
  #running = 0
  #hasJoined = false
  #isStopping = false
  #failure: ConsumerEnd['failure']
  /** When to renew the lease, or without a membership, to join again. */
  dueMs = Infinity

  constructor(
    private readonly needs: GroupMemberNeeds,
    private readonly consumer: number,
    private readonly request: ConsumeRequest,
  ) {}

  get id(): number | undefined {
    return this.#membership?.id
  }

  get isAwaiting(): boolean {
    return this.#membership !== undefined && this.#membership.state !== 'joined'
  }

  get wantsToJoin(): boolean {
    return this.#membership === undefined && !this.#isStopping
  }

  /** Undefined: it goes on, or still has something to finish. */
  get end(): ConsumerEnd | undefined {
    const isOver = this.#isStopping && this.#membership === undefined && this.#running === 0
    return isOver ? { failure: this.#failure } : undefined
  }

  join(id: number): void {
    const capacity = this.request.concurrency - this.#running
    this.#membership = { id, state: 'joining', capacity, wasResized: false, running: 0, waiting: [] }
    this.dueMs = Infinity
    this.needs.outbox.send({ command: 'CONSUME', id, ...this.request, concurrency: capacity })
  }

  joined(): void {
    if (this.#membership?.state === 'joining') this.#membership.state = 'joined'
    if (!this.#hasJoined) this.needs.outbox.push({ type: 'consuming', consumer: this.consumer })
    this.#hasJoined = true
  }

  /** The server retries the jobs that were not settled. */
  left(): void {
    this.#membership = undefined
    this.dueMs = Infinity
  }

  refused(info: string, code: RefusalCode | undefined): void {
    const { outbox, time } = this.needs
    // A resize that crossed the refusal has made a new membership with this id.
    if (this.#membership?.wasResized === true) outbox.send({ command: 'UNCONSUME', id: this.#membership.id })
    this.left()
    if (this.#isStopping) return
    if (isTemporary(code)) {
      this.dueMs = time.nowMs + rejoinAfterMs
      outbox.report({ event: 'warning', info: `joining the group ${this.request.group} again: ${info}` })
    } else {
      this.#isStopping = true
      this.#failure = { info, code: code ?? 'unavailable' }
    }
  }

  /** @param broadcast undefined: its line cannot be read */
  take(job: number, attempt: number, broadcast: JobEffect['broadcast'] | undefined): void {
    const membership = this.#membership!
    if (membership.state === 'leaving') return
    if (this.#isStopping) return this.#settle(membership, { returned: [job] })
    if (broadcast === undefined) {
      const info = `a job of the group ${this.request.group} cannot be read`
      this.needs.outbox.report({ event: 'warning', info })
      return this.#settle(membership, { failed: [job] })
    }
    const { consumer } = this
    membership.waiting.push({ type: 'job', consumer, membership: membership.id, job, attempt, broadcast })
    this.dueMs = Math.min(this.dueMs, this.#renewalMs)
    this.#start(membership)
  }

  finished(results: readonly JobResult[]): void {
    this.#running -= results.length
    const membership = this.#membership
    if (membership === undefined) return
    const [done, failed]: [number[], number[]] = [[], []]
    for (const result of results)
      if (result.membership === membership.id) (result.isDone ? done : failed).push(result.job)
    membership.running -= done.length + failed.length
    if (done.length + failed.length > 0)
      this.#settle(membership, { ...(done.length > 0 && { done }), ...(failed.length > 0 && { failed }) })
    if (this.#isStopping) return this.#leaveIfIdle(membership)
    this.#start(membership)
    this.#resize(membership, this.request.concurrency - (this.#running - membership.running))
  }

  renew(): void {
    if (this.#membership !== undefined) this.#settle(this.#membership, {})
  }

  stop(): void {
    if (this.#isStopping) return
    this.#isStopping = true
    const membership = this.#membership
    if (membership === undefined) return this.left()
    const returned = membership.waiting.splice(0).map(({ job }) => job)
    if (membership.running === 0) return this.#leaveIfIdle(membership)
    this.#resize(membership, 0)
    if (returned.length > 0) this.#settle(membership, { returned })
  }

  get #renewalMs(): number {
    return this.needs.time.nowMs + Math.floor(this.request.leaseMs / 3)
  }

  #start(membership: Membership): void {
    while (this.#running < this.request.concurrency && membership.waiting.length > 0) {
      this.#running++
      membership.running++
      this.needs.outbox.push(membership.waiting.shift()!)
    }
  }

  #settle({ id, running, waiting }: Membership, outcomes: Outcomes): void {
    this.needs.outbox.send({ command: 'SETTLE', id, ...outcomes })
    this.dueMs = running + waiting.length > 0 ? this.#renewalMs : Infinity
  }

  #resize(membership: Membership, capacity: number): void {
    if (capacity === membership.capacity) return
    membership.capacity = capacity
    membership.wasResized = true
    this.needs.outbox.send({ command: 'CONSUME', id: membership.id, ...this.request, concurrency: capacity })
  }

  #leaveIfIdle(membership: Membership): void {
    if (membership.running > 0 || membership.state === 'leaving') return
    membership.state = 'leaving'
    this.dueMs = Infinity
    this.needs.outbox.send({ command: 'UNCONSUME', id: membership.id })
  }
}
