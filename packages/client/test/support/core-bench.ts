/** A test harness for one client core: it feeds inputs and collects effects, on simulated time. */
import {
  ClientCore,
  defaultClientLimits,
  type ClientEffect,
  type ClientEvent,
  type ClientInput,
  type ClientLimits,
  type ClientOptions,
  type SavedSession,
} from '@jwp/client/core'
import { features, type AckLevel, type Activity, type Endpoint } from '@jwp/protocol'

export interface BenchOptions {
  readonly seeds?: readonly Endpoint[]
  readonly discovers?: boolean
  readonly username?: string
  readonly secret?: string
  readonly hasTokenFunction?: boolean
  readonly waitsForLogin?: boolean
  readonly ackLevel?: AckLevel
  readonly presence?: boolean
  readonly broadcasts?: boolean
  readonly device?: string
  readonly cursors?: boolean
  readonly window?: number
  readonly resumes?: SavedSession | undefined
  readonly restsWhenIdle?: boolean
  readonly seedConnectAtMostMs?: number | undefined
  readonly limits?: Partial<ClientLimits>
}

export const serverAt = (port: number): Endpoint => ({ hostname: 'jwp.test', port })

type EffectOf<Type extends ClientEffect['type']> = Extract<ClientEffect, { type: Type }>

export class CoreBench {
  readonly core: ClientCore
  nowMs = 1_000_000
  /** The effects emitted since the last `take`. */
  #effects: ClientEffect[] = []
  #nextTicket = 1

  constructor(options: BenchOptions = {}) {
    const all: ClientOptions = {
      seeds: options.seeds ?? [serverAt(1), serverAt(2), serverAt(3)],
      discovers: options.discovers ?? true,
      username: options.username ?? 'anonymous',
      secret: options.secret,
      hasTokenFunction: options.hasTokenFunction ?? false,
      waitsForLogin: options.waitsForLogin ?? false,
      ackLevel: options.ackLevel ?? 'logged',
      presence: options.presence ?? false,
      broadcasts: options.broadcasts ?? true,
      device: options.device,
      cursors: options.cursors ?? false,
      window: options.window,
      holder: 'bench',
      resumes: options.resumes,
      seed: 7,
      restsWhenIdle: options.restsWhenIdle ?? false,
      seedConnectAtMostMs: options.seedConnectAtMostMs,
      limits: { ...defaultClientLimits, ...options.limits },
    }
    this.core = new ClientCore(all)
  }

  give(input: ClientInput): void {
    this.#effects.push(...this.core.handle(input, this.nowMs))
  }

  say(command: object): void {
    this.give({ type: 'command', value: JSON.parse(JSON.stringify(command)) as unknown })
  }

  publish(activity: Activity): number {
    const ticket = this.#nextTicket++
    this.give({ type: 'publish', ticket, activity })
    return ticket
  }

  /** Advances time, ticking at each deadline. Throws if the core keeps requesting ticks without progress. */
  advance(ms: number): void {
    const endMs = this.nowMs + ms
    for (let ticks = 0; ticks < 10_000; ticks++) {
      const dueMs = this.core.nextDeadlineMs()
      if (dueMs === undefined || dueMs > endMs) {
        this.nowMs = endMs
        return
      }
      this.nowMs = Math.max(this.nowMs, Math.ceil(dueMs))
      this.give({ type: 'tick' })
    }
    throw new Error(`the core asked for 10,000 ticks within ${ms} ms`)
  }

  /** Returns and clears the collected effects. */
  take(): ClientEffect[] {
    const effects = this.#effects
    this.#effects = []
    return effects
  }

  takeAll<Type extends ClientEffect['type']>(type: Type): EffectOf<Type>[] {
    return this.take().filter((effect): effect is EffectOf<Type> => effect.type === type)
  }

  /** Begins, connects and logs in for the first time. */
  logIn(welcome: object = {}): void {
    this.give({ type: 'start' })
    this.give({ type: 'connected' })
    this.say(welcomeLine(welcome))
    this.take()
  }
}

/** What a server with an empty log says to a new client. */
export function welcomeLine(fields: object = {}): object {
  return {
    command: 'LOGIN_SUCCESS',
    version: 1,
    info: 'logged in as user anonymous',
    features,
    silenceLimitMs: 30_000,
    session: 'ab'.repeat(16),
    publisher: 'me',
    expect: 1,
    at: 0,
    lineage: [],
    servers: [serverAt(11), serverAt(12)],
    ...fields,
  }
}

export function broadcastLine(fields: {
  epoch?: string
  index: number
  publisher?: string
  n: number
  text?: string
}): object {
  const { text = `${fields.publisher ?? 'other'} says ${fields.n}`, ...place } = fields
  return {
    command: 'ACTIVITY_BROADCAST',
    activity: { text, authenticated_user: 'aaron' },
    epoch: '1.root#1',
    publisher: 'other',
    timestamp: 4096 * fields.index,
    ...place,
  }
}

/** The commands that these effects send to the server. */
export function linesIn(effects: readonly ClientEffect[]): Record<string, unknown>[] {
  return effects
    .filter((effect) => effect.type === 'send')
    .map((effect) => JSON.parse(JSON.stringify(effect.command)) as Record<string, unknown>)
}

export function eventsIn(effects: readonly ClientEffect[]): ClientEvent[] {
  return effects.filter((effect) => effect.type === 'report').map((effect) => effect.event)
}

export function dialledIn(effects: readonly ClientEffect[]): number[] {
  return effects.filter((effect) => effect.type === 'dial').map((effect) => effect.endpoint.port)
}

/** The commands sent since the last `take`. `messages` selects the publishes, and `ids` their ids. */
export const lines = (bench: CoreBench) => linesIn(bench.take())
export const messages = (bench: CoreBench) =>
  lines(bench).filter(({ command }) => command === 'ACTIVITY_MESSAGE')
export const ids = (bench: CoreBench) => messages(bench).map(({ id }) => id)

/** Fails over to the next server, whose LOGIN_SUCCESS has the fields in `welcome`. Returns the LOGIN command. */
export function failOver(bench: CoreBench, welcome: object): Record<string, unknown> {
  bench.give({ type: 'disconnected' })
  bench.give({ type: 'connected' })
  const login = linesIn(bench.take()).find(({ command }) => command === 'LOGIN')!
  bench.say(welcomeLine(welcome))
  return login
}
