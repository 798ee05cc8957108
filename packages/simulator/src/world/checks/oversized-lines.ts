/**
 * Checks that a subscriber skips a message above its line limit once and reports one missed message. It must not keep
 * retrying, since every server would send the same line. The delivery checkers cover the other subscribers.
 */
import type { LinePosition, LogIndex } from '@jwp/protocol'
import type { Observer } from '../observers.js'
import type { ClientProcess } from '../processes/client-process.js'
import { Checker, type CheckedRun } from './checker.js'
import { entryKey } from './log-shadow.js'
import type { Missed } from './missed.js'

/** A client may meet the same line a few times: after a reconnect in the middle of it, or when its buffer was full. */
const maxEncounters = 5

interface Encounters {
  /** For each oversized message, how often the client has reported it as missed. */
  readonly missed: Map<string, number>
  readonly places: Map<string, number>
  /** The oversized message last seen at each index. */
  readonly keys: Map<LogIndex, string>
}

export class OversizedLines extends Checker implements Observer {
  readonly #encounters = new Map<ClientProcess, Encounters>()
  readonly #missed: Missed
  /** The number of oversized lines that clients skipped. */
  count = 0

  constructor(run: CheckedRun, missed: Missed) {
    super(run)
    this.#missed = missed
  }

  clientCannotTake(client: ClientProcess, { publisher, n, epoch, index }: LinePosition): void {
    const encounters = this.#of(client)
    const key = entryKey(publisher, n)
    encounters.keys.set(index, key)
    // Expect the client to report this message as missed, unless it already has a newer one from the same publisher. In
    // that case, this is a duplicate that a merge has logged again.
    if (!encounters.missed.has(key) && n > client.highestSeen(publisher)) encounters.missed.set(key, 0)
    const place = `${epoch}:${index}`
    const times = (encounters.places.get(place) ?? 0) + 1
    encounters.places.set(place, times)
    if (times === maxEncounters + 1)
      this.accuse(
        'a line that cannot be taken is passed once',
        `${client.host} came to ${place} ${times} times`,
      )
  }

  clientPassedOver(client: ClientProcess, index: LogIndex, missed: number): void {
    this.count++
    const encounters = this.#of(client)
    const key = encounters.keys.get(index) ?? ''
    const times = (encounters.missed.get(key) ?? 0) + 1
    encounters.missed.set(key, times)
    if (missed !== 1 || times > 1)
      this.accuse(
        'a line that cannot be taken is passed once',
        `${client.host} missed ${missed} at ${index}, ${key}, for the ${times}. time`,
      )
  }

  /**
   * Call after the cluster has converged. A client with a full buffer discards a line and fetches it again later. If
   * the message has expired by then, the server reports the gap instead.
   */
  judge(): void {
    for (const [client, { missed }] of this.#encounters)
      for (const [key, times] of missed)
        if (client.isAlive && times === 0 && !this.#missed.wasTold(client, key))
          this.accuse('gaps are reported', `${client.host} was not told that it missed ${key}`)
  }

  #of(client: ClientProcess): Encounters {
    let encounters = this.#encounters.get(client)
    if (encounters === undefined)
      this.#encounters.set(client, (encounters = { missed: new Map(), places: new Map(), keys: new Map() }))
    return encounters
  }
}
