/**
 * Tracks the active partitions and configures the relays to match. A connection's source address identifies its
 * process: each server has its own, and any other address is a client.
 */
import type { Relay } from '@jwp/transport'

/** A server's name, `clock` or `client`. */
export type Party = string

/** A partition, as a predicate that is true if traffic from the first party to the second is blocked. */
export type Partition = (sender: Party, receiver: Party) => boolean

export class PartitionTable {
  readonly #relays = new Map<Party, Relay>()
  readonly #partyAt = new Map<string, Party>()
  readonly #partitions = new Set<Partition>()
  readonly #oneWayMs: (one: Party, other: Party) => number

  /** @param oneWayMs returns the one-way latency between two parties */
  constructor(oneWayMs: (one: Party, other: Party) => number = () => 0) {
    this.#oneWayMs = oneWayMs
  }

  /** @param source the source address of the party's outbound connections, if it is unique to the party */
  add(party: Party, relay: Relay, source: string | undefined): void {
    this.#relays.set(party, relay)
    if (source !== undefined) this.#partyAt.set(source, party)
  }

  /** Whether a source address belongs to a client rather than a server or clock. */
  isClient(from: string): boolean {
    return this.#partyAt.size > 0 && !this.#partyAt.has(from)
  }

  /** Applies a partition until the returned function is called. */
  cut(cut: Partition): () => void {
    this.#partitions.add(cut)
    this.#apply()
    return () => {
      this.#partitions.delete(cut)
      this.#apply()
    }
  }

  /** Removes all partitions. */
  clear(): void {
    this.#partitions.clear()
    this.#apply()
  }

  #apply(): void {
    for (const [party, relay] of this.#relays) {
      relay.setFlow((from) => {
        const dialler = this.#partyAt.get(from) ?? 'client'
        const oneWayMs = this.#oneWayMs(dialler, party)
        return {
          toTarget: !this.#isBlocked(dialler, party),
          fromTarget: !this.#isBlocked(party, dialler),
          ...(oneWayMs > 0 && { oneWayMs }),
        }
      })
    }
  }

  #isBlocked(sender: Party, receiver: Party): boolean {
    for (const cut of this.#partitions) if (cut(sender, receiver)) return true
    return false
  }
}
