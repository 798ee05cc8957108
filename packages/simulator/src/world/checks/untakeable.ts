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
const oftenAtOnePosition = 5

interface Told {
  /** For each oversized message, how often the client has reported it as missed. */
  readonly missed: Map<string, number>
  readonly places: Map<string, number>
  /** The oversized message last seen at each index. */
  readonly keys: Map<LogIndex, string>
}

export class Untakeable extends Checker implements Observer {
  readonly #told = new Map<ClientProcess, Told>()
  readonly #missed: Missed
  /** The number of oversized lines that clients skipped. */
  count = 0

  constructor(run: CheckedRun, missed: Missed) {
    super(run)
    this.#missed = missed
  }

  clientCannotTake(client: ClientProcess, { publisher, n, epoch, index }: LinePosition): void {
    const told = this.#of(client)
    const key = entryKey(publisher, n)
    told.keys.set(index, key)
    // A client that has a newer message from this publisher need not report this one, which a merge has logged again.
    if (!told.missed.has(key) && n > client.highestSeen(publisher)) told.missed.set(key, 0)
    const place = `${epoch}:${index}`
    const times = (told.places.get(place) ?? 0) + 1
    told.places.set(place, times)
    if (times === oftenAtOnePosition + 1)
      this.accuse(
        'a line that cannot be taken is passed once',
        `${client.host} came to ${place} ${times} times`,
      )
  }

  clientPassedOver(client: ClientProcess, index: LogIndex, missed: number): void {
    this.count++
    const told = this.#of(client)
    const key = told.keys.get(index) ?? ''
    const times = (told.missed.get(key) ?? 0) + 1
    told.missed.set(key, times)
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
    for (const [client, { missed }] of this.#told)
      for (const [key, times] of missed)
        if (client.isAlive && times === 0 && !this.#missed.wasTold(client, key))
          this.accuse('gaps are reported', `${client.host} was not told that it missed ${key}`)
  }

  #of(client: ClientProcess): Told {
    let told = this.#told.get(client)
    if (told === undefined)
      this.#told.set(client, (told = { missed: new Map(), places: new Map(), keys: new Map() }))
    return told
  }
}
