/**
 * Checks continuously that all clients see one order. Each message gets a rank when the first client receives it, and
 * no client may then receive a lower rank after a higher one.
 */
import type { Observer } from '../../observers.js'
import type { ClientProcess } from '../../processes/client-process.js'
import type { Delivery } from '../../processes/delivery.js'

/** How many messages are remembered. Clients that lag further behind are not checked. */
const maxRanks = 50_000

export class SameOrder implements Observer {
  readonly #ranks = new Map<string, number>()
  readonly #furthest = new Map<ClientProcess, { readonly place: number; readonly key: string }>()
  readonly #disagrees: (why: string) => void
  #next = 1

  constructor(disagrees: (why: string) => void) {
    this.#disagrees = disagrees
  }

  clientDelivered(client: ClientProcess, { publisher, n, text }: Delivery): void {
    const key = `${publisher}:${n}`
    let place = this.#ranks.get(key)
    if (place === undefined) {
      this.#ranks.set(key, (place = this.#next++))
      if (this.#ranks.size > maxRanks) this.#forgetHalf()
    }
    const before = this.#furthest.get(client)
    if (before === undefined || place > before.place) this.#furthest.set(client, { place, key: text })
    else if (place < before.place)
      this.#disagrees(`${client.host} received “${text}” after “${before.key}”, others before it`)
  }

  #forgetHalf(): void {
    const end = this.#next - maxRanks / 2
    for (const [key, place] of this.#ranks) {
      if (place >= end) return
      this.#ranks.delete(key)
    }
  }
}
