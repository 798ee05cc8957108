/**
 * Shuts down an autoscaled server gracefully when it has no clients, or when the others can take them and each keep a
 * spare slot. The spare slot and the idle timeout prevent flapping.
 */
import type { Shared } from '../../base/shared.js'
import type { ReplicationServices } from '../../replication/services.js'
import type { Capacity } from './capacity.js'
import type { Loads } from './loads.js'
import type { Provisioning } from './provisioning.js'
import { earliest } from '../../base/earliest.js'

export interface IdleShutdownNeeds
  extends
    Pick<Shared, 'options' | 'outbox' | 'random' | 'time'>,
    Pick<ReplicationServices, 'children' | 'leaving' | 'log' | 'role' | 'mode'> {
  readonly capacity: Pick<Capacity, 'count' | 'waitingCount'>
  readonly loads: Pick<Loads, 'known' | 'totals'>
  readonly provisioning: Pick<Provisioning, 'isStarting'>
}
export class IdleShutdown {
  /**
   * The idle timeout, jittered by a factor of 1 to 1.5, so that idle servers do not all leave at once, each relying on
   * the others.
   */
  readonly #limitMs: number
  #sinceMs: number | undefined
  /** Since when this server has kept running only because it is the last one. Infinity once that has been reported. */
  #lastSinceMs: number | undefined
  /** The last observed cluster size. */
  #servers = 0
  /** Whether this server started empty and has never had a client or neighbour. Undefined before the first turn. */
  #hasNothing: boolean | undefined

  constructor(private readonly needs: IdleShutdownNeeds) {
    const { endWhenIdleMs = Infinity } = needs.options.growth ?? {}
    this.#limitMs = Math.ceil(endWhenIdleMs * needs.random.between(1, 1.5))
  }

  get isOn(): boolean {
    return this.#limitMs !== Infinity
  }

  /** Starts the shutdown once the server has been idle for long enough. Call at the end of a turn. */
  advance(): void {
    if (!this.isOn) return
    const { time, role, leaving, outbox, capacity, loads } = this.needs
    this.#hasNothing = this.#hasNothing !== false && this.#isAloneWithNothing()
    this.#reportKeptAsLast()
    if (role.isLeaving || this.#isNeeded()) {
      this.#sinceMs = undefined
      return
    }
    this.#sinceMs ??= time.nowMs
    const { servers } = loads.totals
    // Another server has left: give its clients time to reconnect.
    if (servers < this.#servers) this.#sinceMs = Math.max(this.#sinceMs, time.nowMs - this.#limitMs / 2)
    this.#servers = servers
    const forMs = time.nowMs - this.#sinceMs
    if (forMs < this.#limitMs) return
    outbox.report({ event: 'idle', forMs, clients: capacity.count })
    leaving.begin({ exitCode: 0, info: 'stopped: idle' })
  }

  nextDeadlineMs(): number | undefined {
    return earliest(
      this.#sinceMs === undefined ? undefined : this.#sinceMs + this.#limitMs,
      this.#lastSinceMs === undefined || this.#lastSinceMs === Infinity
        ? undefined
        : this.#lastSinceMs + this.#limitMs,
    )
  }

  /** Reports, once per occurrence, why an idle server keeps running. */
  #reportKeptAsLast(): void {
    const { time, outbox, role } = this.needs
    if (role.isLeaving || !this.#isKeptAsLast() || this.needs.capacity.count > 0) {
      this.#lastSinceMs = undefined
      return
    }
    this.#lastSinceMs ??= time.nowMs
    const forMs = time.nowMs - this.#lastSinceMs
    if (forMs < this.#limitMs) return
    this.#lastSinceMs = Infinity
    outbox.report({ event: 'kept-as-last', forMs })
  }

  #isKeptAsLast(): boolean {
    return this.needs.role.isRoot && this.needs.children.count === 0 && this.#hasNothing !== true
  }

  /** Whether this server is empty and alone, as when the server that started it died before it could join. */
  #isAloneWithNothing(): boolean {
    const { role, children, capacity, log } = this.needs
    if (this.#hasNothing === undefined) return log.last === 0
    return children.count === 0 && capacity.count === 0 && (role.isOrphan || role.isRoot)
  }

  #isNeeded(): boolean {
    const { role, children, capacity, provisioning } = this.needs
    if (role.isOrphan) return true
    // The last server has the only copy of the data, so only an operator stops it.
    if (role.isRoot && children.count === 0) return this.#isKeptAsLast()
    const strict = this.needs.mode.strict?.status
    if (strict && (strict.trouble !== undefined || this.needs.loads.totals.servers <= strict.minInSync))
      return true
    return provisioning.isStarting || capacity.waitingCount > 0 || capacity.count > this.#capacityElsewhere()
  }

  #capacityElsewhere(): number {
    let room = 0
    for (const { limit, clients } of this.needs.loads.known())
      room += Math.max(0, (limit ?? Infinity) - clients - 1)
    return room
  }
}
