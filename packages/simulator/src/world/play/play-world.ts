/**
 * An interactive simulation. It advances in whole milliseconds and applies user actions between them, so the same seed
 * and actions always give the same run, at any playback speed.
 */
import type { Platform } from '@jwp/protocol'
import type { Fault } from '../faults/fault.js'
import { LiveJudge, type Lamps } from '../checks/live/live-judge.js'
import { World } from '../world.js'
import type { Act } from './deed.js'
import { Performer } from './perform.js'
import type { CloseLook, Picture } from './picture.js'
import { firstSeenMs, mostMessagesPerSecond, planOf, type Scene } from './scene.js'
import type { WatchedWorld } from './watched-world.js'
import { WorldView } from './world-view.js'

/** Above this rate, clients publish in batches, since the animation could not show each message. */
const mostTurnsPerSecond = 60
const turnsPerSecondInBursts = 20

export class PlayWorld implements WatchedWorld {
  readonly #world: World
  readonly #judge: LiveJudge
  readonly #performer: Performer
  readonly #view: WorldView
  readonly #acts: Act[]
  #performed = 0
  #messagesPerSecond: number
  #nextPublisher = 0
  /** Incremented when the publish rate changes, which stops the previous publish loop. */
  #trafficGeneration = 0

  constructor(scene: Scene, platform: Platform) {
    const faults: Fault[] = []
    this.#acts = [...scene.acts]
    this.#messagesPerSecond = scene.messagesPerSecond
    const world = (): World => this.#world
    this.#view = new WorldView({
      world,
      firstSeenMs,
      isReading: (client) => !this.#performer.ignoring.has(client),
    })
    this.#judge = new LiveJudge(world, faults, () => this.#performer.isDisturbing)
    this.#world = new World(planOf(scene, faults), platform, [
      ...this.#judge.observers,
      ...this.#view.observers,
    ])
    this.#performer = new Performer(this.#world, faults)
    this.#judge.watch()
    this.#world.advance(firstSeenMs)
    this.#view.begin()
    this.#schedulePublish()
  }

  /** Whole milliseconds since the simulation was first displayed. */
  get atMs(): number {
    return this.#view.atMs
  }

  /** All user actions, past and scheduled, in time order. */
  get acts(): readonly Act[] {
    return this.#acts
  }

  /** Schedules a user action, and performs it at once if it is due. */
  plan(act: Act): void {
    const at = this.#acts.findIndex(({ atMs }, k) => k >= this.#performed && atMs > act.atMs)
    this.#acts.splice(at === -1 ? this.#acts.length : at, 0, act)
    this.#performDue()
  }

  /** Runs the simulation up to a later whole millisecond. */
  advanceTo(atMs: number): void {
    while (this.atMs < atMs) {
      const next = this.#acts[this.#performed]
      this.#world.advance(Math.min(atMs, Math.max(this.atMs, next?.atMs ?? atMs)) - this.atMs)
      this.#performDue()
    }
  }

  /** Whether anything has happened since the last `takePicture` call. */
  get hasNews(): boolean {
    return this.#view.hasNews
  }

  /** Returns the current state, and the events since the last call. */
  takePicture(): Picture {
    const { arrivals } = this.#judge
    return {
      ...this.#view.take(),
      lines: this.#performer.lines,
      apart: this.#performer.apart,
      lamps: this.#lamps(),
      published: arrivals.published,
      delivered: arrivals.delivered,
    }
  }

  lookCloser(name: string): CloseLook | undefined {
    return this.#view.lookCloser(name)
  }

  /** The judge takes any time without a root for an election, but a strict cluster holds none without a member. */
  #lamps(): Lamps {
    const lamps = this.#judge.lamps()
    const world = this.#world
    const alive = world.alive()
    const mayElect = world.plan.minInSync === undefined || alive.some((server) => world.isMember(server))
    if (lamps.root.state !== 'open' || alive.length === 0 || mayElect) return lamps
    const why = 'only a member may become root, so the cluster waits until one restarts with its disk'
    return { ...lamps, root: { state: 'open', why } }
  }

  #performDue(): void {
    for (
      let act = this.#acts[this.#performed];
      act !== undefined && act.atMs <= this.atMs;
      act = this.#acts[this.#performed]
    ) {
      this.#performed++
      if (act.does === 'traffic') this.#setTraffic(Number(act.to[0]))
      else this.#performer.perform(act)
    }
  }

  #setTraffic(perSecond: number): void {
    if (!Number.isFinite(perSecond)) return
    this.#messagesPerSecond = Math.min(mostMessagesPerSecond, Math.max(0, perSecond))
    this.#trafficGeneration++
    this.#schedulePublish()
  }

  /** Makes the clients publish in turn, at the configured rate. */
  #schedulePublish(): void {
    const life = this.#trafficGeneration
    const perSecond = this.#messagesPerSecond
    if (perSecond === 0) return
    const atOnce = perSecond <= mostTurnsPerSecond ? 1 : Math.ceil(perSecond / turnsPerSecondInBursts)
    this.#world.queue.after((1_000 * atOnce) / perSecond, () => {
      if (life !== this.#trafficGeneration) return
      const { clients } = this.#world
      const client = clients[this.#nextPublisher++ % clients.length]
      if (client !== undefined) this.#world.publishAtOnce(client.host, atOnce)
      this.#schedulePublish()
    })
  }
}
