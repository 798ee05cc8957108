/** The page's connection to the simulation worker. It holds the requested scenario and the latest snapshot. */
import type { Deed, Picture, Scene, StoryLine } from '@jwp/simulator/play'
import { defaultScene, type Scenario } from '../plan/scenario.js'
import type { FromWorld, ToWorld } from '../worker/messages.js'
import { Dots } from './dots.js'

/** How often the counters are re-rendered. Topology changes are rendered immediately. */
const figuresEveryMs = 120

export interface SessionState extends FromWorld {
  readonly scenario: Scenario
  readonly pace: number
  readonly isRunning: boolean
  /** Recent topology events, newest first. */
  readonly news: readonly StoryLine[]
}

const maxEvents = 40

export class Session {
  /** The state to render, or undefined until the first snapshot arrives. */
  now: SessionState | undefined
  /** The animated messages in flight. */
  readonly dots = new Dots()
  /** The latest snapshot, unthrottled, for the canvas animation. */
  picture: Picture | undefined
  #scenario: Scenario = { scene: defaultScene, atMs: undefined, without: undefined, step: undefined }
  #pace = 1 / 20
  #isRunning = true
  #worker: Worker | undefined
  #file = ''
  #last: FromWorld | undefined
  #events: readonly StoryLine[] = []
  #shape = ''
  #notifiedMs = 0
  #opening = 0
  readonly #listeners = new Set<() => void>()
  readonly #fileOf: (scenario: Scenario) => string

  /** @param fileOf returns the worker script for a scenario */
  constructor(fileOf: (scenario: Scenario) => string) {
    this.#fileOf = fileOf
  }

  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => {
      this.#listeners.delete(listener)
    }
  }

  /** Opens a scenario. If it has `atMs`, the simulation is paused at that time. */
  open(scenario: Scenario, pace = this.#pace): void {
    this.#scenario = scenario
    this.#pace = pace
    this.#events = []
    this.#isRunning = scenario.atMs === undefined
    this.#start(this.#fileOf(scenario))
    this.#post({ say: 'pace', pace: this.#isRunning ? pace : 0 })
    this.#open(scenario.scene, scenario.atMs ?? 0)
  }

  /** Replays the current scenario from the start up to `atMs`. */
  goTo(atMs: number, acts = this.#last?.acts ?? []): void {
    const { scene } = this.#scenario
    this.#events = []
    this.#open({ ...scene, acts }, atMs)
    this.#notify()
  }

  run(isRunning: boolean, pace = this.#pace): void {
    this.#isRunning = isRunning
    this.#pace = pace
    this.#post({ say: 'pace', pace: isRunning ? pace : 0 })
    this.#notify()
  }

  step(): void {
    this.run(false)
    this.#post({ say: 'step' })
  }

  act(does: Deed, ...to: readonly string[]): void {
    this.#post({ say: 'act', does, to })
  }

  lookAt(name: string | undefined): void {
    this.#post({ say: 'look', name })
  }

  #start(file: string): void {
    if (file === this.#file) return
    this.#worker?.terminate()
    this.#file = file
    this.#worker = new Worker(file)
    this.#worker.onmessage = ({ data }: MessageEvent<FromWorld>) => {
      this.#handle(data)
    }
  }

  #open(scene: Scene, atMs: number): void {
    this.dots.clear()
    const { faults } = this.#scenario
    this.#post({ say: 'open', opening: ++this.#opening, scene, faults, atMs })
  }

  #post(message: ToWorld): void {
    this.#worker?.postMessage(message)
  }

  #handle(from: FromWorld): void {
    if (from.opening !== this.#opening) return
    this.#last = from
    const { news } = from.picture
    if (news.length > 0) this.#events = [...news.toReversed(), ...this.#events].slice(0, maxEvents)
    this.picture = from.picture
    this.dots.add(from.picture.flights, this.#isRunning ? this.#pace : 0, performance.now())
    const shape = shapeOf(from)
    if (shape === this.#shape && performance.now() - this.#notifiedMs < figuresEveryMs && this.#isRunning)
      return
    this.#shape = shape
    this.#notify()
  }

  #notify(): void {
    if (this.#last === undefined) return
    this.#notifiedMs = performance.now()
    this.now = {
      ...this.#last,
      // Until the requested simulation sends its first snapshot, the previous simulation's is shown.
      isCatchingUp: this.#last.isCatchingUp || this.#last.opening !== this.#opening,
      scenario: this.#scenario,
      pace: this.#pace,
      isRunning: this.#isRunning,
      news: this.#events,
    }
    for (const listener of this.#listeners) listener()
  }
}

function shapeOf({ picture, acts, closer, isCatchingUp }: FromWorld): string {
  const { servers, clients, lamps, lines, apart } = picture
  const parts = [
    ...servers.map(({ name, state, parent }) => `${name}${state}${parent ?? ''}`),
    ...clients.map(({ server, isLoggedIn, isReading }) => `${server ?? ''}${isLoggedIn}${isReading}`),
    lamps.lost.state,
    lamps.twice.state,
    lamps.order.state,
    lamps.root.state,
    lines.length,
    apart.length,
    acts.length,
    closer?.name,
    isCatchingUp,
  ]
  return parts.join(' ')
}
