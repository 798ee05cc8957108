/**
 * A reader that meets a line it cannot take passes it once, and says that it missed one: it does not come back to the
 * same place again and again, for any server would give it the same line. That all others get it is judged with all
 * other deliveries.
 */
import type { LinePosition, LogIndex } from '@jwp/protocol'
import type { Observer } from '../observers.js'
import type { ClientProcess } from '../processes/client-process.js'
import { Checker, type CheckedRun } from './checker.js'
import { entryKey } from './log-shadow.js'
import type { Missed } from './missed.js'

/** It may get the same place again after a reconnection in the middle of it, or when it had no room: now and then. */
const oftenAtOnePosition = 5

interface Told {
  /** Lines that it could not take, and how often it has said that it missed them. */
  readonly missed: Map<string, number>
  readonly places: Map<string, number>
  /** The message last seen at each such index. */
  readonly keys: Map<LogIndex, string>
}

export class Untakeable extends Checker implements Observer {
  readonly #told = new Map<ClientProcess, Told>()
  readonly #missed: Missed
  /** Lines that were passed. */
  count = 0

  constructor(run: CheckedRun, missed: Missed) {
    super(run)
    this.#missed = missed
  }

  clientCannotTake(client: ClientProcess, { publisher, n, epoch, index }: LinePosition): void {
    const told = this.#of(client)
    const key = entryKey(publisher, n)
    told.keys.set(index, key)
    // Who has had a newer one of the same publisher has no claim to this one: a log that was cut brings it late.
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
   * To be called when the world is whole. A reader without room throws such a line away, and fetches it again later.
   * By then it may be kept no longer: the server says so, and the reader does not meet the line again.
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
