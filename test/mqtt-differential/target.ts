/** The servers of one broker, with marker messages that show how far each has applied the traffic. */
import type { Packet } from 'mqtt-packet'
import type { Broker } from './rules.js'
import { Wire } from './wire.js'

const topic = 'markers'

export class Target {
  readonly #observers: { readonly wire: Wire; readonly seen: Set<string>; isSubscribed: boolean }[]
  /**
   * For each server, the pending result of `round` whose marker message has not been sent yet. Concurrent callers share
   * it.
   */
  readonly #next = new Map<number, Promise<void>>()
  #markers = 0

  constructor(
    readonly name: string,
    readonly broker: Broker,
    private readonly ports: readonly number[],
  ) {
    this.#observers = ports.map((port) => {
      const wire = new Wire(port, 4, (packet) => {
        if (packet === 'closed') return
        if (packet.cmd === 'publish') observer.seen.add(packet.payload.toString())
        observer.isSubscribed ||= packet.cmd === 'suback'
      })
      const observer = { wire, seen: new Set<string>(), isSubscribed: false }
      wire.send(wire.connectPacket(), { cmd: 'subscribe', messageId: 1, subscriptions: [{ topic, qos: 0 }] })
      return observer
    })
  }

  async ready(): Promise<void> {
    for (const each of this.#observers) await each.wire.until('SUBACK', () => each.isSubscribed)
  }

  close(): void {
    for (const { wire } of this.#observers) wire.socket.destroy()
  }

  portOf(server: number): number {
    return this.ports[server % this.ports.length]!
  }

  marker(): { readonly packet: Packet; readonly payload: string; readonly isSeen: () => boolean } {
    const payload = `${this.name} ${++this.#markers}`
    return {
      packet: { cmd: 'publish', topic, payload, qos: 0, dup: false, retain: false },
      payload,
      isSeen: () => this.#observers.every(({ seen }) => seen.has(payload)),
    }
  }

  /**
   * Publishes a marker message at `server`, and resolves once every server has delivered it. By then, they have all
   * applied everything that `server` accepted earlier.
   */
  round(server: number): Promise<void> {
    const at = server % this.ports.length
    const round = this.#next.get(at) ?? this.#round(at)
    this.#next.set(at, round)
    return round
  }

  async #round(at: number): Promise<void> {
    await new Promise(setImmediate)
    this.#next.delete(at)
    const { packet, payload } = this.marker()
    this.#observers[at]!.wire.send(packet)
    for (const { wire, seen } of this.#observers) {
      await wire.until(`a marker at ${this.name}`, () => seen.has(payload))
      if (!seen.delete(payload)) throw new Error(`${this.name} has closed an observer`)
    }
  }
}
