/**
 * Checks four guarantees continuously in an open-ended simulation. What is guaranteed depends on the injected faults
 * (docs/reference/guarantees.md), which are forgotten once the cluster has been healthy for a while.
 */
import type { ServerEvent } from '@jwp/server/core'
import type { Fault } from '../../faults/fault.js'
import type { Observer } from '../../observers.js'
import type { ServerProcess } from '../../processes/server-process.js'
import type { World } from '../../world.js'
import { OrderPrecondition, type OrderPromise } from '../order-precondition.js'
import { Arrivals } from './arrivals.js'
import { kept, type Lamp } from './lamp.js'
import { SameOrder } from './same-order.js'

export interface Lamps {
  readonly lost: Lamp
  readonly twice: Lamp
  readonly order: Lamp
  readonly root: Lamp
}

const lookEveryMs = 50
/** Messages that a partition has reordered are delivered within this time after it heals. */
const settledAfterMs = 4_000
/** A cluster without partitions must have exactly one root within this time. */
const rootWithinMs = 10_000

const whyNotGuaranteed: Readonly<Record<Exclude<OrderPromise, 'holds'>, string>> = {
  'partitioned too long': 'the partition lasted long enough for each side to order messages independently',
  'in-sync children died': 'the root and all its heirs failed together',
  'crash inside an election': 'servers failed during a root election',
  'two trees founded': 'two clusters started separately, each with its own order',
}

export class LiveJudge implements Observer {
  readonly arrivals: Arrivals
  readonly #world: () => World
  readonly #faults: Fault[]
  readonly #isDisturbed: () => boolean
  readonly #order: SameOrder
  #precondition: OrderPrecondition
  #orderLamp: Lamp = kept
  #healthySinceMs: number | undefined
  #notOneRootSinceMs: number | undefined

  /**
   * @param faults the plan's fault list, which this class clears once the faults have no more effect
   * @param isDisturbed whether a current fault, such as a partition, keeps messages from arriving
   */
  constructor(world: () => World, faults: Fault[], isDisturbed: () => boolean) {
    this.#world = world
    this.#faults = faults
    this.#isDisturbed = isDisturbed
    this.arrivals = new Arrivals(() => world().elapsedMs)
    this.#order = new SameOrder((why) => this.#disagreed(why))
    this.#precondition = new OrderPrecondition(world)
  }

  get observers(): readonly Observer[] {
    return [this, this.arrivals, this.#order]
  }

  watch(): void {
    this.#world().queue.after(lookEveryMs, () => {
      this.#look()
      this.watch()
    })
  }

  serverReports(server: ServerProcess, event: ServerEvent): void {
    this.#precondition.serverReports(server, event)
  }

  serverEnded(server: ServerProcess): void {
    this.#precondition.serverEnded(server)
  }

  lamps(): Lamps {
    const { lost, twice } = this.arrivals
    return { lost, twice, order: this.#orderLamp, root: this.#rootLamp() }
  }

  #look(): void {
    const world = this.#world()
    const nowMs = world.elapsedMs
    const isOneTree =
      this.#roots().length === 1 && world.alive().every(({ core }) => core.inspect().role !== 'orphan')
    if (this.#roots().length === 1) this.#notOneRootSinceMs = undefined
    else this.#notOneRootSinceMs ??= nowMs
    const isWhole = isOneTree && !this.#isDisturbed() && world.clients.every((client) => client.isLoggedIn)
    if (isWhole) this.#healthySinceMs ??= nowMs
    else this.#healthySinceMs = undefined
    this.arrivals.look(this.#healthySinceMs)
    if (this.#healthySinceMs !== undefined && nowMs - this.#healthySinceMs > settledAfterMs)
      this.#forgetFaults()
  }

  #forgetFaults(): void {
    if (this.#orderLamp.state === 'open') this.#orderLamp = kept
    this.#faults.length = 0
    this.#precondition = new OrderPrecondition(this.#world)
  }

  #disagreed(why: string): void {
    if (this.#orderLamp.state === 'broken') return
    const promise = this.#precondition.promise()
    this.#orderLamp =
      promise === 'holds'
        ? { state: 'broken', why }
        : { state: 'open', why: `${why}: ${whyNotGuaranteed[promise]}` }
  }

  #roots(): ServerProcess[] {
    return this.#world()
      .alive()
      .filter(({ core }) => core.inspect().role === 'root')
  }

  #rootLamp(): Lamp {
    const names = this.#roots().map(({ host }) => host)
    if (names.length === 1) return kept
    if (this.#world().alive().length === 0) return { state: 'open', why: 'no server is running' }
    const why =
      names.length === 0 ? 'electing a new root' : `${names.join(' and ')} are roots of separate trees`
    const sinceMs = this.#notOneRootSinceMs ?? this.#world().elapsedMs
    // In strict mode only an in-sync server may become root, so the cluster has none for as long as those are dead.
    const mayWait = names.length === 0 && this.#world().plan.minInSync !== undefined
    const isLate = !mayWait && !this.#isDisturbed() && this.#world().elapsedMs - sinceMs > rootWithinMs
    return { state: isLate ? 'broken' : 'open', why }
  }
}
