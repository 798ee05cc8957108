/**
 * Checks that all clients received messages in the order of the final log. Deliveries from an abandoned log branch are
 * exempt if the run's faults permitted that fork. Violations are labelled I3.
 */
import type { ClientCommand, ServerCommand } from '@jwp/protocol'
import type { Observer } from '../observers.js'
import type { ClientProcess } from '../processes/client-process.js'
import type { Delivery } from '../processes/delivery.js'
import { Checker } from './checker.js'
import { entryKey, positionsByKey, type ShadowLog } from './log-shadow.js'

interface Seen {
  /**
   * Sequences of deliveries that must each be in order. A new one begins when a filter starts before the client's
   * position, since older messages then follow.
   */
  stretches: Delivery[][]
  last: number
  /** The client's filters, each with its start index. */
  chosen: ReadonlyMap<string, number>
  asked: readonly string[]
}

export class TotalOrder extends Checker implements Observer {
  readonly watchesTopics = true
  readonly #seen = new Map<ClientProcess, Seen>()
  /** Some client saw another order than the final one, which may have been excused. */
  hasDiffered = false

  clientSays(client: ClientProcess, command: ClientCommand): void {
    if (command.command === 'LOGIN') this.#of(client).asked = command.subscribe ?? []
  }

  clientHears(client: ClientProcess, command: ServerCommand): void {
    const seen = this.#of(client)
    if (command.command === 'LOGIN_SUCCESS') chose(seen, seen.asked, command.at ?? 0)
    else if (command.command === 'SUBSCRIBED')
      chose(seen, [...seen.chosen.keys(), ...command.filters], command.index)
    else if (command.command === 'UNSUBSCRIBED')
      seen.chosen = new Map([...seen.chosen].filter(([filter]) => !command.filters.includes(filter)))
  }

  clientDelivered(client: ClientProcess, delivery: Delivery): void {
    const seen = this.#of(client)
    seen.stretches.at(-1)!.push(delivery)
    seen.last = delivery.index
  }

  judge(log: ShadowLog): void {
    const { coverage, forks } = this.run
    const counter = coverage.of('all subscribers see one order', 'deliveries')
    const finalIndexes = positionsByKey(log)
    for (const [{ host, options }, { stretches }] of this.#seen)
      for (const stretch of stretches) {
        this.hasDiffered ||= disagreement(stretch, finalIndexes) !== undefined
        // A client that returns from a second cluster reads the log from its start, even if it first began later.
        const founding = forks.seenBy(host).find(({ first }) => first === 1)
        const began = founding && stretch.find((delivery) => forks.at(delivery) === undefined)
        const excuseFor = (delivery: Delivery): string | undefined =>
          (forks.at(delivery) ?? (delivery.index < (began?.index ?? 0) ? founding : undefined))?.excuse
        const checked = stretch.filter((delivery) => counter.checksUnless(excuseFor(delivery)))
        const what = disagreement(checked, finalIndexes)
        if (what !== undefined) this.accuse('I3 one order', `${options.name} got ${what}`)
      }
  }

  #of(client: ClientProcess): Seen {
    let seen = this.#seen.get(client)
    if (seen === undefined)
      this.#seen.set(client, (seen = { stretches: [[]], last: 0, chosen: new Map(), asked: [] }))
    return seen
  }
}

function chose(seen: Seen, filters: readonly string[], index: number): void {
  const since = (filter: string): number => seen.chosen.get(filter) ?? Infinity
  if (index < seen.last && filters.some((filter) => since(filter) > index)) seen.stretches.push([])
  seen.chosen = new Map(filters.map((filter) => [filter, Math.min(since(filter), index)]))
}

function disagreement(
  sequence: readonly Delivery[],
  finalIndexes: ReadonlyMap<string, readonly number[]>,
): string | undefined {
  let highest = 0
  let highestKey = ''
  for (const { publisher, n } of sequence) {
    const key = entryKey(publisher, n)
    const indexes = finalIndexes.get(key)
    if (indexes === undefined) return `${key}, which is not in the final log`
    const index = indexes.find((place) => place >= highest)
    if (index === undefined)
      return `${key} (final ${indexes.join(', ')}) after ${highestKey} (final ${highest})`
    highest = index
    highestKey = key
  }
  return undefined
}
