/**
 * A device with durable subscriptions that repeatedly disconnects and returns at a random server. It leaves either
 * gracefully or abruptly, like a killed program.
 */
import { connect, type Connection } from '@jwp/client'
import { Random, type Endpoint } from '@jwp/protocol'
import { followChanges } from '../../../../shared/workload/client-connection.js'
import type { Login } from '../named-users.js'
import type { Span } from '../../span.js'
import { readInto } from './read-into.js'
import type { TopicReader, TopicReceipt } from './topic-guarantee.js'
import { mayRepeatFrom, type Absence } from './allowed-redelivery.js'

export interface DeviceOptions {
  readonly user: string
  readonly login: Login
  readonly device: string
  readonly filters: readonly string[]
  readonly servers: readonly Endpoint[]
  /** Seed for when and how the device disconnects, and which server it returns to. */
  readonly seed: number
}

interface Presence {
  readonly connection: Connection
  readonly received: TopicReceipt[]
  readonly reading: Promise<void>
  isGone: boolean
}

/** Ranges of the device's online and offline periods, in milliseconds. */
const stays = [1_500, 6_000] as const
const absences = [300, 5_000] as const
/** A graceful close that takes longer than this, as in a partition, counts as abrupt. */
const closeLimitMs = 4_000
const loginAgainMs = 500

export class Device {
  readonly name: string
  readonly eventLog: string[] = []
  readonly #options: DeviceOptions
  readonly #random: Random
  readonly #visits: Presence[] = []
  readonly #absences: Absence[] = []
  readonly #staying = new AbortController()
  readonly #ending = new AbortController()
  #life: Promise<void> = Promise.resolve()
  #missed = 0
  #refusals = 0

  /** Resolves once the durable subscriptions are active. The user must be registered. */
  static async join(options: DeviceOptions): Promise<Device> {
    const device = new Device(options)
    await device.#connect(true)
    return device
  }

  private constructor(options: DeviceOptions) {
    this.name = `${options.user}'s ${options.device}`
    this.#options = options
    this.#random = new Random(options.seed)
  }

  /** Starts the cycle of disconnecting and reconnecting. */
  start(): void {
    this.#life = this.#comeAndGo()
  }

  /** Stops the cycle, and resolves once the device is online. */
  async stay(): Promise<void> {
    this.#staying.abort()
    await this.#life
  }

  get missed(): number {
    return this.#missed
  }

  /** Number of logins that were refused despite valid credentials. */
  get refusals(): number {
    return this.#refusals
  }

  notes(faultSpans: readonly Span[]): TopicReader {
    const visits = this.#visits.map(({ received }, at) => {
      const absence = this.#absences[at]
      return {
        received,
        mayRepeatFromMs: absence === undefined ? Infinity : mayRepeatFrom(absence, faultSpans),
      }
    })
    return { name: this.name, filters: this.#options.filters, visits }
  }

  leave(): void {
    this.#staying.abort()
    this.#ending.abort()
    void this.#visits.at(-1)?.connection.close({ now: true })
  }

  async #comeAndGo(): Promise<void> {
    for (;;) {
      await this.#pause(this.#random.between(...stays))
      if (this.#staying.signal.aborted) return
      const left = await this.#disconnect(this.#random.chance(0.4))
      await this.#pause(this.#random.between(...absences))
      await this.#connect(false)
      this.#absences.push({ ...left, backMs: performance.now() })
    }
  }

  /** Sleeps for `forMs`, or until `stay` or `leave` is called. */
  #pause(forMs: number): Promise<void> {
    const { signal } = this.#staying
    return new Promise((resolve) => {
      const over = (): void => {
        clearTimeout(timer)
        signal.removeEventListener('abort', over)
        resolve()
      }
      const timer = setTimeout(over, signal.aborted ? 0 : forMs)
      signal.addEventListener('abort', over)
    })
  }

  async #disconnect(isAtOnce: boolean): Promise<Omit<Absence, 'backMs'>> {
    const visit = this.#visits.at(-1)!
    const askedMs = performance.now()
    if (!isAtOnce) {
      await visit.connection.close({ withinMs: closeLimitMs })
      await visit.reading
    }
    const leftMs = performance.now()
    visit.isGone = true
    const isAbrupt = isAtOnce || leftMs - askedMs >= closeLimitMs
    if (isAtOnce) void visit.connection.close({ now: true })
    this.#record(isAbrupt ? 'disconnected abruptly' : 'disconnected gracefully')
    return { leftMs, isAbrupt }
  }

  async #connect(isFirst: boolean): Promise<void> {
    const { filters } = this.#options
    const connection = await this.#logIn()
    if (connection === undefined) return
    const subscription = connection.subscribe(filters, { durable: true })
    const received: TopicReceipt[] = []
    const changed = (what: string): void => {
      this.#record(what)
    }
    followChanges(connection, { changed, missed: (count) => (this.#missed += count) })
    const reading = readInto(received, subscription, changed, () => visit.isGone)
    const visit: Presence = { connection, received, reading, isGone: false }
    this.#visits.push(visit)
    if (isFirst) await subscription.ready
  }

  /** Retries until a login succeeds. Returns undefined if the run ends first. */
  async #logIn(): Promise<Connection | undefined> {
    const { login, device, servers } = this.#options
    const { signal } = this.#ending
    while (!signal.aborted) {
      const at = this.#random.below(servers.length)
      const order = [...servers.slice(at), ...servers.slice(0, at)]
      try {
        return await connect({
          servers: order.map(({ hostname, port }) => ({ host: hostname, port })),
          ...login,
          device,
          signal,
          broadcasts: false,
          withinMs: Infinity,
        })
      } catch (error) {
        if (signal.aborted) return undefined
        this.#refusals += 1
        this.#record(`login failed: ${error instanceof Error ? error.message : String(error)}`)
        await new Promise((resolve) => setTimeout(resolve, loginAgainMs))
      }
    }
    return undefined
  }

  #record(what: string): void {
    this.eventLog.push(`${Math.round(performance.now())} ${what}`)
  }
}
