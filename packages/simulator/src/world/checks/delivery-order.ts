/**
 * Checks that every subscriber gets each publisher's messages in order, with none repeated, missing or changed.
 * Violations are labelled I1/I2.
 */
import type { Observer } from '../observers.js'
import type { ClientProcess } from '../processes/client-process.js'
import type { Delivery } from '../processes/delivery.js'
import { Checker, type CheckedRun } from './checker.js'
import { isVisit } from './is-visit.js'
import { entryKey } from './log-shadow.js'
import type { Missed } from './missed.js'

export class DeliveryOrder extends Checker implements Observer {
  readonly #last = new Map<ClientProcess, Map<string, number>>()
  readonly #texts = new Map<string, string>()
  /** The last sequence number of each publisher. */
  readonly #published = new Map<string, number>()
  /** For clients that may have a backlog: each publisher's last sequence number at the client's first login. */
  readonly #before = new Map<ClientProcess, ReadonlyMap<string, number>>()
  readonly #missed: Missed
  readonly #counter = this.run.coverage.of("each publisher's messages arrive once and in order", 'deliveries')
  deliveries = 0

  constructor(run: CheckedRun, missed: Missed) {
    super(run)
    this.#missed = missed
  }

  clientPublished(client: ClientProcess, n: number): void {
    if (client.publisher !== undefined) this.#published.set(client.publisher, n)
  }

  clientLoggedIn(client: ClientProcess): void {
    // Even at its first successful login, a named user may have a backlog from an earlier login whose reply was lost.
    // Messages published between the two logins are not kept for it, so sequence numbers may skip.
    const mayHaveBeenAway = isVisit(client.host) || client.options.username !== undefined
    if (mayHaveBeenAway && !this.#before.has(client)) this.#before.set(client, new Map(this.#published))
  }

  clientDelivered(client: ClientProcess, { publisher, n, text, topic }: Delivery): void {
    this.#counter.check()
    this.deliveries++
    let last = this.#last.get(client)
    if (last === undefined) this.#last.set(client, (last = new Map<string, number>()))
    const before = last.get(publisher)
    // Sequence numbers may skip in two cases: a server also numbers entries that no client sees, such as registrations
    // and barriers, and a topic subscriber gets only what matches its filters.
    const isNext =
      publisher.includes('#') || topic !== undefined
        ? n > (before ?? 0)
        : n === (before ?? n - 1) + 1 || this.#isAllMissed(client, publisher, before!, n)
    if (before !== undefined && !isNext) {
      const how = n <= before ? 'came twice' : 'came after a gap'
      this.accuse(
        'I1/I2 each message once, in order',
        `${client.options.name}: ${publisher}:${n} ${how}, last was ${before}`,
      )
    }
    last.set(publisher, n)
    const key = `${publisher}:${n}`
    const known = this.#texts.get(key)
    if (known === undefined) this.#texts.set(key, text)
    else if (known !== text)
      this.accuse('messages unchanged', `${key} is "${text}" here and "${known}" elsewhere`)
  }

  /**
   * Whether the client was told that all messages between these two have expired. Messages from before its login are
   * exempt, since a returning user gets its backlog but not what was published while it was offline.
   */
  #isAllMissed(client: ClientProcess, publisher: string, before: number, n: number): boolean {
    const old = this.#before.get(client)?.get(publisher) ?? 0
    for (let between = Math.max(before, old) + 1; between < n; between++)
      if (!this.#missed.has(client, entryKey(publisher, between))) return false
    return n > before
  }
}
