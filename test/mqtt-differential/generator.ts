/**
 * Generates a random packet sequence from a seed. Each sequence uses only a few MQTT features, such as wills or
 * retained messages, so that its packets often interact.
 */
import { Random } from '@jwp/protocol'
import {
  clients,
  long,
  playable,
  type Action,
  type Connect,
  type Filter,
  type Message,
  type QoS,
  type Step,
} from './steps.js'

class Generator {
  readonly #random: Random
  readonly #has: Readonly<
    Record<'shares' | 'limits' | 'overlaps' | 'retained' | 'wills' | 'options' | 'timers', boolean>
  >
  readonly #connected = new Set<number>()
  readonly #versions: Connect['version'][]
  readonly #limits: Pick<Connect, 'receiveMaximum' | 'limitsSize'>[]
  readonly #held: Message[][] = clients.map(() => [])
  #messages = 0
  /** Each expiry timer in a sequence costs a few seconds of real time. */
  #timersLeft = 2

  constructor(seed: number) {
    const random = (this.#random = new Random(seed))
    const shares = random.chance(0.2)
    this.#has = {
      shares,
      // Never combine client limits such as Receive Maximum with shared subscriptions. The broker's free choice of
      // member would then decide when all later messages arrive.
      limits: !shares && random.chance(0.45),
      overlaps: random.chance(0.35),
      retained: random.chance(0.5),
      wills: random.chance(0.4),
      options: random.chance(0.5),
      timers: random.chance(0.2),
    }
    this.#versions = clients.map(() => (random.chance(0.65) ? 5 : 4))
    this.#limits = clients.map(() => this.#drawLimits())
  }

  sequence(): Step[] {
    const steps = this.#has.shares && this.#random.chance(0.5) ? this.#handOver() : []
    for (let left = 10 + this.#random.below(20); left > 0; left--) {
      const client = this.#random.pick([0, 0, 0, 1, 1, 2])
      const actions = this.#connected.has(client) ? this.#online(client) : this.#arrive(client)
      if (actions.some(({ does }) => does === 'disconnect' || does === 'drop')) this.#connected.delete(client)
      steps.push({ client, actions })
    }
    // Finally resume every session, to reveal the messages that it still holds.
    for (const client of clients) {
      const resume = {
        does: 'connect',
        version: this.#versions[client]!,
        server: client,
        expiry: long,
      } as const
      steps.push({ client, actions: [resume] })
    }
    return playable(steps)
  }

  /** A worker unsubscribes with jobs in flight, after another one has joined. */
  #handOver(): Step[] {
    const join: Action = { does: 'subscribe', filter: 'shared', qos: 1 }
    const job = (): Action => ({ does: 'publish', n: ++this.#messages, topic: 's', qos: 1 })
    return [
      { client: 0, actions: [this.#connect(0)] },
      { client: 0, actions: [join] },
      { client: 1, actions: [this.#connect(1), ...this.#some(job)] },
      { client: 1, actions: [join] },
      { client: 0, actions: [{ does: 'unsubscribe', filter: 'shared' }] },
    ]
  }

  #arrive(client: number): Action[] {
    const random = this.#random
    const connect = this.#connect(client)
    if (random.chance(0.1))
      return [
        connect,
        ...this.#publishes(client),
        { does: 'disconnect', ...this.#maybe(0.6, { isHasty: true }) },
      ]
    return random.chance(0.6) ? [connect, ...this.#some(() => this.#work(client))] : [connect]
  }

  #online(client: number): Action[] {
    const random = this.#random
    const kind = random.below(100)
    if (kind < 25) return this.#publishes(client)
    if (kind < 55) return this.#some(() => this.#work(client))
    if (kind < 70) return [this.#acknowledge(), ...(random.chance(0.3) ? [this.#work(client)] : [])]
    if (kind < 76) return this.#arrive(client)
    if (kind < 84) return [{ does: 'drop' }]
    if (this.#has.shares && kind < 94) return [this.#share()]
    return [
      ...(random.chance(0.25) ? [this.#acknowledge()] : []),
      // Subscribe before publishing. The client disconnects without waiting for SUBACK, so in the other order it would
      // be undefined whether the subscription gets those messages.
      ...(random.chance(0.2) ? [this.#subscription()] : []),
      ...(random.chance(0.25) ? this.#publishes(client) : []),
      {
        does: 'disconnect',
        ...this.#maybe(0.25, { keepsWill: true }),
        ...this.#maybe(0.15, { expiry: this.#duration([0, long]) }),
      },
    ]
  }

  #connect(client: number): Connect {
    const random = this.#random
    this.#connected.add(client)
    if (random.chance(0.05)) this.#versions[client] = random.pick([4, 5] as const)
    if (random.chance(0.25)) this.#limits[client] = this.#drawLimits()
    const hasWill = this.#has.wills && random.chance(0.6)
    return {
      does: 'connect',
      version: this.#versions[client]!,
      server: random.below(3),
      ...this.#maybe(0.12, { clean: true }),
      expiry: this.#duration([0, long, long, long, long, long, long]),
      ...this.#limits[client],
      ...(hasWill && { will: this.#message(), willDelay: this.#duration([0, 0, long]) }),
    }
  }

  #drawLimits(): Pick<Connect, 'receiveMaximum' | 'limitsSize'> {
    if (!this.#has.limits) return {}
    return {
      ...this.#maybe(0.7, { receiveMaximum: 1 + this.#random.below(3) }),
      ...this.#maybe(0.25, { limitsSize: true }),
    }
  }

  #work(client: number): Action {
    const held = this.#held[client]!
    if (held.length > 0 && this.#random.chance(0.4))
      return this.#random.chance(0.5)
        ? { ...held[0]!, does: 'resend' }
        : { ...held.shift()!, does: 'release' }
    return this.#random.chance(0.65) ? this.#subscription() : this.#publish(client)
  }

  #subscription(): Action {
    const random = this.#random
    const filter = random.pick<Filter>(
      this.#has.overlaps ? ['t/a', 't/b', 't/+', 't/#'] : ['t/a', 't/a', 't/b'],
    )
    if (random.chance(0.25)) return { does: 'unsubscribe', filter }
    const options = this.#has.options && {
      ...this.#maybe(0.3, { noLocal: true }),
      ...this.#maybe(0.3, { retainAsPublished: true }),
      ...this.#maybe(0.4, { retainHandling: 1 + random.below(2) }),
      ...this.#maybe(0.5, { identifier: 1 + random.below(200) }),
    }
    return { does: 'subscribe', filter, qos: this.#qos(), ...options }
  }

  #share(): Action {
    const random = this.#random
    if (random.chance(0.2)) return { does: 'unsubscribe', filter: 'shared' }
    const filter = random.chance(0.1) ? 'overlong' : 'shared'
    return { does: 'subscribe', filter, qos: this.#qos(), ...this.#maybe(0.3, { identifier: 7 }) }
  }

  #publishes(client: number): Action[] {
    return this.#some(() => this.#publish(client))
  }

  #publish(client: number): Action {
    const random = this.#random
    const message: Message = {
      ...this.#message(),
      ...(this.#has.shares && this.#maybe(0.6, { topic: 's', isEmpty: false } as const)),
      ...(this.#has.options && this.#maybe(0.3, { hasProperties: true })),
      ...((this.#has.options || this.#has.timers) &&
        this.#maybe(0.3, { expiry: this.#duration([long], random.below(2)) })),
    }
    if (message.qos < 2 || !random.chance(0.25)) return { does: 'publish', ...message }
    this.#held[client]!.push(message)
    return { does: 'publish', ...message, holds: true }
  }

  #message(): Message {
    return {
      n: ++this.#messages,
      topic: this.#random.pick(['t/a', 't/a', 't/b'] as const),
      qos: this.#qos(),
      ...(this.#has.retained && this.#maybe(0.5, { retain: true, ...this.#maybe(0.2, { isEmpty: true }) })),
      ...(this.#has.limits && this.#maybe(0.2, { isLarge: true })),
    }
  }

  #acknowledge(): Action {
    return {
      does: 'acknowledge',
      which: this.#random.pick(['first', 'last', 'messages', 'all', 'all'] as const),
    }
  }

  #qos(): QoS {
    return this.#random.pick([0, 1, 1, 2, 2] as const)
  }

  #duration(usual: readonly number[], short = 1): number {
    return this.#has.timers && this.#random.chance(0.3) && this.#timersLeft-- > 0
      ? short
      : this.#random.pick(usual)
  }

  #some(draw: () => Action): Action[] {
    return Array.from({ length: this.#random.pick([1, 1, 2, 3, 4]) }, draw)
  }

  #maybe<Fields extends object>(chance: number, fields: Fields): Fields | undefined {
    return this.#random.chance(chance) ? fields : undefined
  }
}

export const sequenceOf = (seed: number): Step[] => new Generator(seed).sequence()
