/** The page's connection to the simulation worker. It holds the requested scenario and the latest snapshot. */
import type { Deed, Picture, Scene, StoryLine } from '@jwp/simulator/play'
import { usualScene, type Place } from '../plan/place.js'
import type { FromWorld, ToWorld } from '../worker/messages.js'
import { Dots } from './dots.js'

/** How often the counters are re-rendered. Topology changes are rendered immediately. */
const figuresEveryMs = 120

export interface Now extends FromWorld {
  readonly place: Place
  readonly pace: number
  readonly isRunning: boolean
  /** Recent topology events, newest first. */
  readonly news: readonly StoryLine[]
}

const keptNews = 40

export class Session {
  /** The state to render, or undefined until the first snapshot arrives. */
  now: Now | undefined
  /** The animated messages in flight. */
  readonly dots = new Dots()
  /** The latest snapshot, unthrottled, for the canvas animation. */
  picture: Picture | undefined
  #place: Place = { scene: usualScene, atMs: undefined, without: undefined, step: undefined }
  #pace = 1 / 20
  #isRunning = true
  #worker: Worker | undefined
  #file = ''
  #last: FromWorld | undefined
  #news: readonly StoryLine[] = []
  #shape = ''
  #toldMs = 0
  #opening = 0
  readonly #listeners = new Set<() => void>()
  readonly #fileOf: (place: Place) => string

  /** @param fileOf returns the worker script for a scenario */
  constructor(fileOf: (place: Place) => string) {
    this.#fileOf = fileOf
  }

  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => {
      this.#listeners.delete(listener)
    }
  }

  /** Opens a scenario. If it has `atMs`, the simulation is paused at that time. */
  open(place: Place, pace = this.#pace): void {
    this.#place = place
    this.#pace = pace
    this.#news = []
    this.#isRunning = place.atMs === undefined
    this.#start(this.#fileOf(place))
    this.#say({ say: 'pace', pace: this.#isRunning ? pace : 0 })
    this.#open(place.scene, place.atMs ?? 0)
  }

  /** Replays the current scenario from the start up to `atMs`. */
  goTo(atMs: number, acts = this.#last?.acts ?? []): void {
    const { scene } = this.#place
    this.#news = []
    this.#open({ ...scene, acts }, atMs)
    this.#tell()
  }

  run(isRunning: boolean, pace = this.#pace): void {
    this.#isRunning = isRunning
    this.#pace = pace
    this.#say({ say: 'pace', pace: isRunning ? pace : 0 })
    this.#tell()
  }

  step(): void {
    this.run(false)
    this.#say({ say: 'step' })
  }

  act(does: Deed, ...to: readonly string[]): void {
    this.#say({ say: 'act', does, to })
  }

  lookAt(name: string | undefined): void {
    this.#say({ say: 'look', name })
  }

  #start(file: string): void {
    if (file === this.#file) return
    this.#worker?.terminate()
    this.#file = file
    this.#worker = new Worker(file)
    this.#worker.onmessage = ({ data }: MessageEvent<FromWorld>) => {
      this.#came(data)
    }
  }

  #open(scene: Scene, atMs: number): void {
    this.dots.clear()
    const { faults } = this.#place
    this.#say({ say: 'open', opening: ++this.#opening, scene, faults, atMs })
  }

  #say(message: ToWorld): void {
    this.#worker?.postMessage(message)
  }

  #came(from: FromWorld): void {
    if (from.opening !== this.#opening) return
    this.#last = from
    const { news } = from.picture
    if (news.length > 0) this.#news = [...news.toReversed(), ...this.#news].slice(0, keptNews)
    this.picture = from.picture
    this.dots.add(from.picture.flights, this.#isRunning ? this.#pace : 0, performance.now())
    const shape = shapeOf(from)
    if (shape === this.#shape && performance.now() - this.#toldMs < figuresEveryMs && this.#isRunning) return
    this.#shape = shape
    this.#tell()
  }

  #tell(): void {
    if (this.#last === undefined) return
    this.#toldMs = performance.now()
    this.now = {
      ...this.#last,
      // Until the requested simulation sends its first snapshot, the previous simulation's is shown.
      isCatchingUp: this.#last.isCatchingUp || this.#last.opening !== this.#opening,
      place: this.#place,
      pace: this.#pace,
      isRunning: this.#isRunning,
      news: this.#news,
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
