/**
 * Checks the log position in a publish acknowledgement: the entry at that epoch and index is this message, with that
 * timestamp, regardless of later truncations.
 */
import type { LogPlace } from '@jwp/client/core'
import type { Observer } from '../observers.js'
import type { ClientProcess } from '../processes/client-process.js'
import { Checker } from './checker.js'
import { entryKey, type ShadowLog } from './log-shadow.js'

interface Acknowledgement {
  readonly by: string
  readonly key: string
  readonly place: LogPlace
}

export class AcknowledgedPositions extends Checker implements Observer {
  readonly watchesTopics = true
  readonly #acknowledgements: Acknowledgement[] = []
  /** The number of acknowledged positions found in the final log. */
  judged = 0

  clientAcknowledged({ publisher, options }: ClientProcess, n: number, place?: LogPlace): void {
    if (place !== undefined && publisher !== undefined)
      this.#acknowledgements.push({ by: options.name, key: entryKey(publisher, n), place })
  }

  /** Call after the cluster has converged. */
  judge({ entries }: ShadowLog): void {
    for (const { by, key, place } of this.#acknowledgements) {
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
