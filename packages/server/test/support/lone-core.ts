/** A core that is a cluster by itself, with a clock that answers at once and clients that speak JSON lines. */
import { asClientId, asSessionToken, timestampAtUnixMs } from '@jwp/protocol'
import { encodeJsonLines, type ServerEffect, type ServerInput } from '@jwp/server/core'
import { makeCore, platform, type CoreOptions } from './make-core.js'
import type { Line } from './server-under-test.js'

export class LoneCore {
  readonly core
  /** How far the clock server is ahead of real time. */
  clockSkewMs = 0
  /** After this many turns, `turn` leaves work that is due to the next call. */
  turnsAtOnce = Infinity
  readonly #lines = new Map<number, Line[]>()
  #welcome: Line[] = []

  /** @param answer returns the inputs with which the fake shell responds to an effect */
  constructor(
    options: CoreOptions = {},
    private readonly answer: (effect: ServerEffect) => ServerInput[] = () => [],
    on = platform,
    public nowMs = 1_800_000_000_000,
  ) {
    this.core = makeCore(options, on)
    this.turn({ type: 'start' })
  }

  /** Runs these inputs, and everything that is due at once afterwards. */
  turn(...first: ServerInput[]): void {
    for (let inputs = first, turns = 0; inputs.length > 0; turns++) {
      if (turns > 100_000) throw new Error('the core does not come to rest')
      inputs = [...inputs, { type: 'turn-ended' } as const]
        .flatMap((input) => this.core.handle(input, this.nowMs))
        .flatMap((effect) => this.#execute(effect))
      const isDue = (this.core.nextDeadlineMs() ?? Infinity) <= this.nowMs
      if (isDue && turns < this.turnsAtOnce) inputs.push({ type: 'tick' })
    }
  }

  pass(ms: number): void {
    for (let left = ms; left > 0; left -= 500) {
      this.nowMs += Math.min(left, 500)
      this.turn({ type: 'tick' })
    }
  }

  /** Opens a connection. The returned function sends commands in one turn, and returns the newly received lines. */
  open(): (...commands: object[]) => Line[] {
    const client = asClientId(this.#lines.size + 1)
    const lines: Line[] = []
    this.#lines.set(client, lines)
    const freshToken = asSessionToken(`${client}f`.padEnd(32, '0'))
    this.turn({ type: 'client-opened', client, freshToken, dialect: 'lines' })
    return (...commands: object[]): Line[] => {
      this.turn(...commands.map((value) => ({ type: 'client-line', client, value }) as const))
      return lines.splice(0)
    }
  }

  /** As `open`, and logs in anonymously. */
  connect(login: object = {}): (...commands: object[]) => Line[] {
    const say = this.open()
    this.#welcome = say({
      command: 'LOGIN',
      username: 'anonymous',
      features: ['topics', 'history'],
      broadcasts: false,
      ...login,
    })
    return say
  }

  /** Ends the connection with this number, counted from 1. */
  drop(client: number): void {
    this.turn({ type: 'client-closed', client: asClientId(client) })
  }

  /** All lines that the newest client has received, from its login on. */
  linesOfLast(): readonly Line[] {
    return [...this.#welcome, ...this.#lines.get(this.#lines.size)!]
  }

  #execute(effect: ServerEffect): ServerInput[] {
    if (effect.type === 'ask-clock') {
      const start = Math.max(effect.atLeast + 1, timestampAtUnixMs(this.nowMs + this.clockSkewMs))
      return [{ type: 'clock-granted', nonce: effect.nonce, start, count: effect.count }]
    }
    if (effect.type === 'store')
      return [{ type: 'stored', number: effect.change.number }, ...this.answer(effect)]
    if (effect.type === 'send-to-client') this.#lines.get(effect.client)!.push(effect.command as Line)
    if (effect.type === 'deliver') {
      const lines = Buffer.concat(encodeJsonLines(effect.events, platform)).toString().trim().split('\n')
      for (const client of effect.clients)
        this.#lines.get(client)!.push(...lines.map((line) => JSON.parse(line) as Line))
    }
    return this.answer(effect)
  }
}
