/**
 * Checks that the final log has every message of every live client once. Every client must have received each message
 * published since its login, or been told that it has expired. Violations are labelled I5.
 */
import type { Observer } from '../observers.js'
import type { ClientProcess } from '../processes/client-process.js'
import { Checker, type CheckedRun } from './checker.js'
import { entryKey, type ShadowLog } from './log-shadow.js'
import type { Missed } from './missed.js'
import { expiredApart } from './skips.js'

export class Completeness extends Checker implements Observer {
  readonly #missed: Missed
  readonly #publishedMs = new Map<string, number>()
  readonly #firstLoginMs = new Map<ClientProcess, number>()

  constructor(run: CheckedRun, missed: Missed) {
    super(run)
    this.#missed = missed
  }

  clientLoggedIn(client: ClientProcess): void {
    if (!this.#firstLoginMs.has(client)) this.#firstLoginMs.set(client, this.world.elapsedMs)
  }

  clientPublished(client: ClientProcess, n: number): void {
    if (client.publisher !== undefined)
      this.#publishedMs.set(entryKey(client.publisher, n), this.world.elapsedMs)
  }

  /**
   * Call after the cluster has converged.
   * @param skipped the entries that expired on the losing side of a long partition
   */
  judge({ entries, indexByKey }: ShadowLog, skipped: ReadonlySet<string>): void {
    const { clients } = this.world
    const logged = this.run.coverage.of('the messages of a running publisher are logged', 'messages')
    const delivered = this.run.coverage.of('a running subscriber gets every message', 'deliveries')
    for (const client of clients) {
      if (!client.isAlive || client.publisher === undefined) continue
      for (let n = 1; n <= client.published; n++) {
        const key = entryKey(client.publisher, n)
        if (logged.checksUnless(skipped.has(key) ? expiredApart : undefined) && !indexByKey.has(key))
          this.accuse('I5 nothing is lost', `${key} of ${client.options.name} is not in the log`)
      }
    }
    for (const [key, index] of indexByKey) {
      const publishedMs = this.#publishedMs.get(key)
      if (publishedMs === undefined) continue
      const colon = key.lastIndexOf(':')
      const n = Number(key.slice(colon + 1))
      const publisher = key.slice(0, colon)
      if (entries[index - 1]!.kind === 'barrier' && this.#mayBeScreenedOut(publisher)) continue
      for (const client of clients) {
        const sinceMs = this.#firstLoginMs.get(client)
        if (
          !client.isAlive ||
          client.publisher === undefined ||
          sinceMs === undefined ||
          sinceMs >= publishedMs
        )
          continue
        if (
          delivered.checksUnless(this.#missed.excuse(client, key)) &&
          client.highestSeen(publisher as never) < n
        ) {
          this.accuse('I5 every client gets everything', `${client.options.name} has not got ${key}`)
        }
      }
    }
  }

  /**
   * Whether a merge may discard this publisher's messages. If its username was also registered in a separately founded
   * cluster, the name has two accounts, and the merge discards the messages of the one that loses.
   */
  #mayBeScreenedOut(publisher: string): boolean {
    const client = this.world.clients.find((each) => each.publisher === publisher)
    return this.run.precondition.isFoundedApart && client?.options.username !== undefined
  }
}
