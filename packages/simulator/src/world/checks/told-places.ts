/**
 * A publisher is told where its message is. At that index and of that epoch there is no other message in any log, and it has
 * that timestamp, whatever is cut later.
 */
import type { LogPlace } from '@jwp/client/core'
import type { Observer } from '../observers.js'
import type { ClientProcess } from '../processes/client-process.js'
import { Checker } from './checker.js'
import { entryKey, type ShadowLog } from './log-shadow.js'

interface Told {
  readonly by: string
  readonly key: string
  readonly place: LogPlace
}

export class ToldPlaces extends Checker implements Observer {
  readonly watchesTopics = true
  readonly #told: Told[] = []
  /** Places that were in the log in the end. */
  judged = 0

  clientAcknowledged({ publisher, options }: ClientProcess, n: number, place?: LogPlace): void {
    if (place !== undefined && publisher !== undefined)
      this.#told.push({ by: options.name, key: entryKey(publisher, n), place })
  }

  /** To be called when the world is whole. */
  judge({ entries }: ShadowLog): void {
    for (const { by, key, place } of this.#told) {
      const entry = entries[place.index - 1]
      if (entry?.epoch !== place.epoch) continue
      this.judged++
      if (entry.key !== key || entry.timestamp !== place.timestamp)
        this.accuse(
          'publishers are told where their messages are',
          `${by} was told that ${key} is at ${place.index} with ${place.timestamp}, where ${entry.key} is with ${entry.timestamp}`,
        )
    }
  }
}
