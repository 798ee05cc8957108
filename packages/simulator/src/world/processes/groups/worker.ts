/**
 * A member of a consumer group that speaks JSON lines without the client library. It renews its lease, joins again
 * when it has lost it, and reconnects to any server. The checkers judge its records afterwards.
 */
import { anonymous, isTemporary, type ClientCommand, type ServerCommand } from '@jwp/protocol'
import type { WorkerPlan } from '../../plan/worker-plan.js'
import type { SeenBy } from '../../surroundings.js'
import { Dialler } from '../dialler.js'
import type { Directory } from '../directory.js'
import type { ServerProcess } from '../server-process.js'
import type { JobRun, Membership } from './records.js'

type Said<Name> = Extract<ServerCommand, { command: Name }>

export interface WorkerWatch {
  workerReports(worker: Worker, text: string): void
  workerSettled(run: JobRun): void
}

const renewEveryMs = 300
const silenceLimitMs = 2_000
const retryWithinMs = 100

export class Worker {
  readonly memberships: Membership[] = []
  readonly runs: JobRun[] = []
  /** Lines that the protocol does not allow. */
  readonly complaints: string[] = []
  /** Every worker is back once the world heals. */
  readonly isAlive = true
  membership: Membership | undefined
  #dialler: Dialler | undefined
  #heardMs = 0
  /** What is left of the last JOBS. */
  #batch: Said<'JOBS'> | undefined
  /** By the nonce of the PING that follows their SETTLE. */
  readonly #settling = new Map<number, JobRun>()
  #nonce = 0
  #isStopping = false
  readonly #absences = new Set<object>()
  readonly #hangs = new Set<object>()
  /** What has fallen due while it hangs. */
  #overdue: (() => void)[] = []

  constructor(
    private readonly parts: SeenBy<WorkerWatch> & Directory,
    readonly plan: WorkerPlan,
  ) {
    this.#dial(plan.servers[0]!)
    this.#renew()
  }

  /** Its event loop stands still until the returned function is called. */
  hang(): () => void {
    const hang = {}
    this.#hangs.add(hang)
    return () => {
      if (!this.#hangs.delete(hang) || this.#hangs.size > 0) return
      const overdue = this.#overdue
      this.#overdue = []
      for (const action of overdue) this.#run(action)
    }
  }

  /**
   * It stays away until the returned function is called.
   * @param how `stop` finishes the running jobs and returns the others
   */
  leave(how: 'stop' | 'crash' | 'close'): () => void {
    const absence = {}
    this.#absences.add(absence)
    if (how === 'crash') this.#dialler?.crash()
    if (how === 'stop' && this.membership !== undefined) this.#run(() => this.#stop())
    else this.#disconnect()
    return () => void this.#absences.delete(absence)
  }

  #dial(name: string): void {
    if (this.#absences.size > 0) return this.#dialSoon()
    const { parts } = this
    const endpoint = parts.endpointOf(name)
    const dialler = (this.#dialler = new Dialler(parts, this.plan.name))
    let server: ServerProcess | undefined
    const handle = (action: () => void): void => this.#run(() => this.#dialler === dialler && action())
    this.#heardMs = parts.queue.nowMs
    dialler.dial(endpoint, {
      opened: () => {
        server = parts.serverAt(endpoint)
        const features = ['resume', 'topics', 'groups'] as const
        handle(() => this.#send({ command: 'LOGIN', username: anonymous, features, broadcasts: false }))
      },
      line: (text) => handle(() => server && this.#receive(JSON.parse(text) as ServerCommand, server)),
      closed: () => handle(() => this.#disconnect()),
      failed: () => handle(() => this.#disconnect()),
    })
  }

  #dialSoon(): void {
    const { random } = this.parts
    this.#after(random.between(0, retryWithinMs), () => this.#dial(random.pick(this.plan.servers)))
  }

  #disconnect(): void {
    if (this.#dialler === undefined) return
    this.#dialler.close()
    this.#dialler = this.#batch = undefined
    this.#isStopping = false
    this.#lose()
    this.#dialSoon()
  }

  #lose(): void {
    if (this.membership !== undefined) this.membership.lostAtMs = this.parts.queue.nowMs
    this.membership = undefined
    this.#settling.clear()
  }

  #receive(said: ServerCommand, server: ServerProcess): void {
    const { queue, observers } = this.parts
    this.#heardMs = queue.nowMs
    if (said.command === 'ACTIVITY_BROADCAST' && said.job === true) return this.#take(said)
    if (this.#batch !== undefined) this.complaints.push(`${said.command} interrupts JOBS`)
    switch (said.command) {
      case 'LOGIN_SUCCESS':
        return this.#join(server)
      case 'CONSUMING':
        if (said.id !== this.membership?.id) return void this.complaints.push('CONSUMING has an unknown id')
        this.membership.confirmedAtMs = queue.nowMs
        return this.#report(`consumes at ${server.host}`)
      case 'JOBS':
        this.#batch = said
        return
      case 'CONSUME_FAILED':
        return this.#refused(said, server)
      case 'UNCONSUMED':
        this.#report('has stopped')
        this.membership = undefined
        return this.#disconnect()
      case 'PING':
        return this.#send({ command: 'PONG' })
      case 'PONG': {
        const run = this.#settling.get(said.nonce ?? 0)
        this.#settling.delete(said.nonce ?? 0)
        return run && observers.workerSettled(run)
      }
      case 'REDIRECT':
        return this.#disconnect()
      case 'INVALID_MESSAGE':
        if (said.code !== 'messages-missed') this.complaints.push(said.info)
        return
      default:
        return
    }
  }

  #join(server: ServerProcess): void {
    this.membership = { id: this.memberships.length + 1, server, held: new Map(), mostHeld: 0 }
    this.memberships.push(this.membership)
    this.#consume(this.membership, this.plan.concurrency)
  }

  #consume({ id }: Membership, concurrency: number): void {
    const { group, leaseMs } = this.plan
    const { name, filter, maxAttempts, backoffMs } = group
    this.#send({ command: 'CONSUME', id, group: name, filter, concurrency, maxAttempts, backoffMs, leaseMs })
  }

  #refused({ code, info }: Said<'CONSUME_FAILED'>, server: ServerProcess): void {
    this.#report(`is no member: ${info}`)
    // `GroupRights` judges whether it was rightly forbidden.
    if (!isTemporary(code) && code !== 'forbidden') this.complaints.push(info)
    this.#lose()
    if (this.#isStopping) return this.#disconnect()
    const dialler = this.#dialler
    this.#after(retryWithinMs, () => this.#dialler === dialler && this.#join(server))
  }

  #take({ publisher, n = 0, activity }: Said<'ACTIVITY_BROADCAST'>): void {
    const { queue, random } = this.parts
    const { membership } = this
    const batch = this.#batch
    if (batch === undefined || membership?.id !== batch.id || membership.confirmedAtMs === undefined)
      return void this.complaints.push('a job belongs to no membership')
    const { first: job, count, attempt } = batch
    this.#batch = count > 1 ? { ...batch, first: job + 1, count: count - 1 } : undefined
    const run: JobRun = { key: `${publisher}:${n}`, attempt, atMs: queue.nowMs, membership }
    this.runs.push(run)
    membership.held.set(job, run)
    membership.mostHeld = Math.max(membership.mostHeld, membership.held.size)
    const text = JSON.stringify(activity.text)
    this.#report(`got ${text}, attempt ${attempt}`)
    const { failsOnceEvery = Infinity, failsAlwaysEvery = Infinity } = this.plan.group
    const fails = n % failsAlwaysEvery === 0 || (attempt === 1 && n % failsOnceEvery === 0)
    const outcome = this.#isStopping ? 'returned' : fails ? 'failed' : 'done'
    this.#after(this.#isStopping ? 0 : random.between(...this.plan.jobMs), () => {
      if (this.membership !== membership) return
      this.#report(`settles ${text} as ${outcome}`)
      run.outcome = outcome
      this.#settle(membership, job, run)
    })
  }

  #settle({ id, held }: Membership, job: number, run: JobRun): void {
    held.delete(job)
    this.#send({ command: 'SETTLE', id, [run.outcome!]: [job] })
    this.#settling.set(++this.#nonce, run)
    this.#send({ command: 'PING', nonce: this.#nonce })
    if (this.#isStopping && held.size === 0) this.#send({ command: 'UNCONSUME', id })
  }

  #stop(): void {
    const { membership } = this
    if (membership === undefined) return this.#disconnect()
    if (this.#isStopping) return
    this.#isStopping = true
    if (membership.held.size === 0) this.#send({ command: 'UNCONSUME', id: membership.id })
    else this.#consume(membership, 0)
  }

  #renew(): void {
    this.#after(renewEveryMs, () => {
      const { membership } = this
      if (this.parts.queue.nowMs - this.#heardMs > silenceLimitMs) this.#disconnect()
      else if (membership !== undefined) {
        if (membership.held.size > 0) this.#send({ command: 'SETTLE', id: membership.id })
        this.#send({ command: 'PING' })
      }
      this.#renew()
    })
  }

  #after(ms: number, action: () => void): void {
    this.parts.queue.after(ms, () => this.#run(action))
  }

  #run(action: () => void): void {
    if (this.#hangs.size === 0) action()
    else this.#overdue.push(action)
  }

  #send(command: ClientCommand): void {
    this.#dialler?.send(command)
  }

  #report(text: string): void {
    this.parts.observers.workerReports(this, text)
  }
}
