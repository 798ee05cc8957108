/** The shell of a replicated clock: connects its core to the system clocks and to the lease record in etcd. */
import {
  SharedClock,
  type LeaseRecord,
  type LeadershipEvent,
  type Moment,
  type SharedClockEffect,
  type SharedClockInput,
} from '@jwp/clock-server/core'
import { dialLines, nodeAlarmClock, type DialAttempt } from '@jwp/lines'
import { hostNames } from '@jwp/lines/internal'
import { isLoopbackHost, MachineDriver, type ClockAddress } from '@jwp/protocol'
import type { Answer, ClientInput, ClockEngine, ClockState, LeadershipState } from './clock-engine.js'
import type { ClockLog } from './clock-log.js'
import { EtcdGateway, type EtcdCredentials } from './etcd/etcd-gateway.js'
import { etcdLease, etcdRecords } from './etcd/etcd-records.js'
import type { RecordStores } from './record-keepers.js'
import { EtcdError, type EtcdRecord } from './etcd/etcd-record.js'

export interface PeerClockOptions {
  readonly id: string
  readonly place: ClockAddress
  readonly endpoints: readonly string[]
  readonly credentials: EtcdCredentials
  readonly key: string
  readonly leaseMs: number
  readonly answer: Answer
  readonly log: Pick<ClockLog, 'info' | 'warn'>
}

export class PeerClock implements ClockEngine {
  readonly records: RecordStores
  readonly #options: PeerClockOptions
  readonly #core: SharedClock
  readonly #etcd: EtcdRecord<LeaseRecord>
  readonly #driver: MachineDriver<SharedClockInput, SharedClockEffect>
  #storeFailures = 0
  #probes: NodeJS.Timeout | undefined
  #probe: DialAttempt | undefined
  #endLookupWarnings: (() => void) | undefined
  #released!: () => void
  readonly #gone = new Promise<void>((resolve) => {
    this.#released = resolve
  })

  constructor(options: PeerClockOptions) {
    this.#options = options
    const { id, place, leaseMs, endpoints, key } = options
    this.#core = new SharedClock({ id, place, leaseMs, mayIdle: true })
    const machine = {
      handle: (input: SharedClockInput) => this.#core.handle(input, moment()),
      nextDeadlineMs: () => this.#core.nextDeadlineMs(),
    }
    this.#driver = new MachineDriver<SharedClockInput, SharedClockEffect>(machine, {
      clock: nodeAlarmClock(() => performance.now()),
      execute: (effects) => {
        for (const effect of effects) this.#execute(effect)
      },
      due: () => {
        this.#driver.handle({ type: 'tick' })
      },
    })
    // A member of etcd that hangs must leave time to ask another one before the lease is over.
    const timeoutMs = Math.ceil(leaseMs / 2)
    const gateway = new EtcdGateway(options.credentials)
    this.#etcd = etcdLease({ endpoints, gateway, key, timeoutMs })
    this.records = etcdRecords({ endpoints, gateway, key, timeoutMs }, (info) => options.log.warn(info))
  }

  start(): void {
    const { endpoints, credentials, log } = this.#options
    log.info(`replicated clock, using etcd at ${endpoints.join(', ')}`)
    if (credentials.user !== undefined && endpoints.some(isUnencrypted))
      log.warn('the etcd password crosses the network unencrypted: use https:// addresses in --peers')
    this.#endLookupWarnings = hostNames.onSlow((warning) => log.warn(warning))
    void hostNames.prepare(
      endpoints.filter((each) => URL.canParse(each)).map((each) => new URL(each).hostname),
    )
    this.#driver.handle({ type: 'start' })
    this.#probes = setInterval(() => this.#probeLeader(), this.#options.leaseMs)
  }

  /**
   * Checks whether the leader's port refuses connections. The lease record cannot show promptly that a leader has died,
   * because an idle leader also stops renewing it.
   */
  #probeLeader(): void {
    this.#probe?.cancel()
    const leader = this.#core.leadership.leaderAt(moment())
    this.#probe =
      leader &&
      dialLines(leader, {
        onOpen: (connection) => connection.close(),
        onFailure: (why) => {
          if (why === 'refused') this.#driver.handle({ type: 'leader-gone' })
        },
      })
  }

  get state(): ClockState {
    return this.#core.state
  }

  get leadership(): LeadershipState {
    const { leadership, sentOn } = this.#core
    const now = moment()
    return {
      isLeader: leadership.isLeading(now),
      leaseLeftMs: Math.round(leadership.leaseLeftMs(now)),
      leader: leadership.leaderAt(now),
      terms: leadership.terms,
      sentOn,
      storeFailures: this.#storeFailures,
      trouble: leadership.trouble,
    }
  }

  get about(): object {
    const { endpoints, key, leaseMs } = this.#options
    return { etcd: endpoints, key, leaseMs, ...this.leadership }
  }

  handle(input: ClientInput): void {
    this.#driver.handle(input)
  }

  /** The lease is given back, so that the next clock need not wait for it. */
  async stop(): Promise<void> {
    clearInterval(this.#probes)
    this.#endLookupWarnings?.()
    this.#probe?.cancel()
    this.#driver.handle({ type: 'release' })
    await this.#gone
    this.#driver.stop()
  }

  #execute(effect: SharedClockEffect): void {
    switch (effect.type) {
      case 'answer':
        return this.#options.answer(effect.asker, effect.message)
      case 'read-lease':
        return this.#call(async () => ({ type: 'lease-read', view: await this.#etcd.read() }))
      case 'write-lease':
        return this.#call(async () => {
          const outcome = await this.#etcd.write(effect.ifRevision, effect.record)
          if ('instead' in outcome) return { type: 'lease-refused', view: outcome.instead }
          return { type: 'lease-written', revision: outcome.revision }
        })
      case 'report':
        return this.#report(effect.event)
      case 'released':
        return this.#released()
    }
  }

  #call(ask: () => Promise<SharedClockInput>): void {
    void ask()
      .catch((error: unknown): SharedClockInput => {
        if (!(error instanceof EtcdError)) throw error
        this.#storeFailures++
        return { type: 'store-failed', info: error.message }
      })
      .then((input) => {
        this.#driver.handle(input)
      })
  }

  #report(event: LeadershipEvent): void {
    const { log } = this.#options
    // `event` is for programs that parse the log; the message is for people.
    const fields = { event: event.event }
    switch (event.event) {
      case 'leads':
        log.info('became clock leader: issuing timestamps', fields)
        return
      case 'follows': {
        const { host, port } = event.leader
        log.info(`on standby: the clock leader is ${host}:${port}`, fields)
        return
      }
      case 'lease-lost':
        log.warn(`lost clock leadership: ${event.why}`, fields)
        return
      case 'store-lost':
        log.warn(`waiting for etcd: ${event.info}`, fields)
        return
      case 'store-back':
        log.info('etcd connection restored', fields)
    }
  }
}

function isUnencrypted(endpoint: string): boolean {
  const url = URL.canParse(endpoint) ? new URL(endpoint) : undefined
  return url?.protocol === 'http:' && !isLoopbackHost(url.hostname.replace(/^\[|\]$/g, ''))
}

/** `performance.now()` is monotonic but may stand still while the machine sleeps, which the wall clock reveals. */
const moment = (): Moment => ({ steadyMs: performance.now(), unixMs: Date.now() })
