/** The log indexes of duplicates and cancelled wills, which no subscriber gets. */
import type { LogIndex, LogRun } from '@jwp/protocol'
import { uniformEnd } from '@jwp/protocol/internal'
import { firstWhere } from './first-where.js'

export class Voids {
  /** In ascending order. */
  #indexes: LogIndex[] = []

  /** @param index must be higher than all that were added before */
  add(index: LogIndex): void {
    this.#indexes.push(index)
  }

  has(index: LogIndex): boolean {
    return this.#firstAfter(index - 1) === index
  }

  /**
   * The end of the series of messages that begins at offset `from` of a batch. A series has one publisher, topic and
   * retain flag, and only its first message can be void.
   * @param first the log index of the batch's first entry
   */
  seriesEnd(run: LogRun, first: LogIndex, from: number, to = run.count): number {
    return uniformEnd(run, from, Math.min(to, this.#firstAfter(first + from) - first))
  }

  /** Forgets the indexes outside (`after`, `upTo`]. */
  keepOnly(after: LogIndex, upTo: LogIndex): void {
    this.#indexes = this.#indexes.filter((index) => index > after && index <= upTo)
  }

  #firstAfter(index: LogIndex): LogIndex {
    const indexes = this.#indexes
    if (indexes.length === 0 || indexes[indexes.length - 1]! <= index) return Infinity
    return indexes[firstWhere(indexes, (each) => each > index)]!
  }
}
