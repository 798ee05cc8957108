/**
 * Orders the connections that wait for a TLS handshake. Their protocol is still unknown, so they are sorted into lanes
 * by what their address and ClientHello suggest. Lanes take turns, and so do the addresses within a lane: a storm of
 * clients does not delay links and health checks, and a peer that lies about its protocol gains only a lane's share.
 */
import { offers } from './client-hello.js'

/**
 * The ALPN name with which a link or an operator's command announces itself. Servers do not select it, and older
 * releases ignore it.
 */
export const linkProtocol = 'jwp-link'

/** `known`: a link or a health check has come from this address before. */
export type Lane = 'link' | 'known' | 'http' | 'other'

export function laneOf(hello: Buffer, isKnownAddress: boolean): Lane {
  if (offers(hello, linkProtocol)) return 'link'
  if (isKnownAddress) return 'known'
  return offers(hello, 'http/1.1') ? 'http' : 'other'
}

interface Waiting<Item> {
  readonly items: Set<Item>
  newestIsNext: boolean
}

export class HandshakeQueue<Item> {
  /** By lane and address, each in round-robin order. Nothing in it is empty. */
  readonly #lanes = new Map<Lane, Map<string, Waiting<Item>>>()

  get isEmpty(): boolean {
    return this.#lanes.size === 0
  }

  add(lane: Lane, address: string, item: Item): void {
    const addresses = this.#lanes.get(lane) ?? new Map<string, Waiting<Item>>()
    const waiting = addresses.get(address) ?? { items: new Set(), newestIsNext: true }
    waiting.items.add(item)
    this.#lanes.set(lane, addresses.set(address, waiting))
  }

  remove(lane: Lane, address: string, item: Item): void {
    const addresses = this.#lanes.get(lane)
    const items = addresses?.get(address)?.items
    if (items?.delete(item) !== true || items.size > 0) return
    addresses!.delete(address)
    if (addresses!.size === 0) this.#lanes.delete(lane)
  }

  /** Removes the next item. @param mayStart must give the same answer for all items of an address */
  take(mayStart: (item: Item) => boolean): Item | undefined {
    for (const [lane, addresses] of this.#lanes)
      for (const [address, waiting] of addresses) {
        const [oldest] = waiting.items
        if (!mayStart(oldest!)) continue
        // Alternate between the oldest and the newest, so that a new client need not wait behind a long queue of
        // stalling peers.
        const item = waiting.newestIsNext ? [...waiting.items].at(-1)! : oldest!
        waiting.newestIsNext = !waiting.newestIsNext
        moveToEnd(this.#lanes, lane)
        moveToEnd(addresses, address)
        this.remove(lane, address, item)
        return item
      }
    return undefined
  }
}

function moveToEnd<Key, Value>(map: Map<Key, Value>, key: Key): void {
  const value = map.get(key)!
  map.delete(key)
  map.set(key, value)
}
