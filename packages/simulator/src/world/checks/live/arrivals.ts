/**
 * Checks continuously that every client gets every message once. A message counts as lost when its publisher's next one
 * arrives first, or when it is still missing after the cluster has been healthy for long enough.
 */
import type { LogIndex, PublisherId } from '@jwp/protocol'
import type { Observer } from '../../observers.js'
import type { ClientProcess } from '../../processes/client-process.js'
import type { Delivery } from '../../processes/delivery.js'
import { kept, type Lamp } from './lamp.js'

/** A healthy cluster delivers a message to every client well within this time. */
const deliveryTimeoutMs = 3_000

interface Publisher {
  readonly name: string
  /** Messages that some client has not received yet, oldest first. */
  readonly undelivered: { readonly n: number; readonly atMs: number }[]
}

export class Arrivals implements Observer {
  readonly #nowMs: () => number
  readonly #publishers = new Map<PublisherId, Publisher>()
  readonly #last = new Map<ClientProcess, Map<PublisherId, number>>()
  readonly #since = new Map<ClientProcess, number>()
  /** Clients that were told of expired messages, and may therefore have gaps. */
  readonly #notifiedOfGap = new Set<ClientProcess>()
  published = 0
  delivered = 0
  lost: Lamp = kept
  twice: Lamp = kept

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  clientLoggedIn(client: ClientProcess): void {
    if (!this.#since.has(client)) this.#since.set(client, this.#nowMs())
  }

  clientPublished(client: ClientProcess, n: number): void {
    const { publisher } = client
    if (publisher === undefined) return
    this.published++
    let known = this.#publishers.get(publisher)
    if (known === undefined)
      this.#publishers.set(publisher, (known = { name: client.options.name, undelivered: [] }))
    known.undelivered.push({ n, atMs: this.#nowMs() })
  }

  clientMissed(client: ClientProcess, from: LogIndex, to: LogIndex): void {
    this.#notifiedOfGap.add(client)
    if (this.lost.state === 'kept')
      this.lost = {
        state: 'open',
        why: `${client.host} was told that ${from} to ${to} are past retention`,
      }
  }

  clientDelivered(client: ClientProcess, { publisher, n }: Delivery): void {
    this.delivered++
    let last = this.#last.get(client)
    if (last === undefined) this.#last.set(client, (last = new Map<PublisherId, number>()))
    const before = last.get(publisher)
    if (before !== undefined && n <= before)
      this.twice = { state: 'broken', why: `${client.host} received ${this.#describe(publisher, n)} twice` }
    else if (before !== undefined && n > before + 1 && !this.#notifiedOfGap.has(client))
      this.#reportLost(client, publisher, before + 1)
    last.set(publisher, Math.max(n, before ?? 0))
  }

  /**
   * Reports overdue messages as lost.
   * @param wholeSinceMs since when the cluster has been healthy, or undefined if it is not
   */
  look(wholeSinceMs: number | undefined): void {
    const dueMs = wholeSinceMs === undefined ? -Infinity : this.#nowMs() - deliveryTimeoutMs
    for (const [publisher, { undelivered }] of this.#publishers)
      for (let first = undelivered[0]; first !== undefined; first = undelivered[0]) {
        const without = this.#clientLacking(publisher, first.n, first.atMs)
        if (without !== undefined) {
          if (Math.max(first.atMs, wholeSinceMs ?? 0) > dueMs) break
          this.#reportLost(without, publisher, first.n)
        }
        undelivered.shift()
      }
  }

  #clientLacking(publisher: PublisherId, n: number, publishedMs: number): ClientProcess | undefined {
    for (const [client, sinceMs] of this.#since)
      if (client.isAlive && sinceMs < publishedMs && (this.#last.get(client)?.get(publisher) ?? 0) < n)
        return client
    return undefined
  }

  #reportLost(client: ClientProcess, publisher: PublisherId, n: number): void {
    if (this.lost.state === 'broken' || this.#notifiedOfGap.has(client)) return
    this.lost = { state: 'broken', why: `${client.host} never received ${this.#describe(publisher, n)}` }
  }

  #describe(publisher: PublisherId, n: number): string {
    return `message ${n} of ${this.#publishers.get(publisher)?.name ?? publisher}`
  }
}
