/** A connection whose packets are handled as they arrive, and can be waited for without polling. */
import type { Packet } from 'mqtt-packet'
import { RawMqtt, type Version } from '../support/raw-mqtt.js'

const timeoutMs = 60_000

export class Wire extends RawMqtt {
  readonly #waiting = new Set<() => void>()

  constructor(port: number, version: Version, onPacket: (packet: Packet | 'closed') => void) {
    super({ teardown: () => undefined }, port, version)
    const handle = (packets: readonly (Packet | 'closed')[]): void => {
      for (const packet of packets) onPacket(packet)
      for (const check of this.#waiting) check()
    }
    this.socket.on('data', () => handle(this.packets.splice(0))).on('close', () => handle(['closed']))
  }

  /** Waits until the condition holds or the connection closes. */
  until(what: string, isTrue: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error(`timed out waiting for ${what}`)), timeoutMs)
      const check = (): void => {
        if (!isTrue() && !this.isClosed) return
        clearTimeout(timer)
        this.#waiting.delete(check)
        resolve()
      }
      this.#waiting.add(check)
      check()
    })
  }
}
