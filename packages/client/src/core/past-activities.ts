/**
 * Which activities of the past a subscription has got, so that none comes twice when another server goes on with them.
 */
import type { PublisherId } from '@jwp/protocol'
import type { Broadcast } from './effects.js'

const wordBits = 32

export class PastActivities {
  /**
   * For each publisher a bit for each number, in words: a replay may be long, and what is missing between two numbers
   * was for others, or was forbidden then and is retained now.
   */
  readonly #had = new Map<PublisherId, Map<number, number>>()

  /** True the first time that this one comes. */
  isNew({ publisher, n }: Pick<Broadcast, 'publisher' | 'n'>): boolean {
    let words = this.#had.get(publisher)
    if (words === undefined) this.#had.set(publisher, (words = new Map<number, number>()))
    const word = Math.floor(n / wordBits)
    const bit = 1 << (n % wordBits)
    const bits = words.get(word) ?? 0
    if ((bits & bit) !== 0) return false
    words.set(word, bits | bit)
    return true
  }

  /** The last message of each publisher. */
  *newest(): Generator<Pick<Broadcast, 'publisher' | 'n'>> {
    for (const [publisher, words] of this.#had) {
      let n = 0
      for (const [word, bits] of words) n = Math.max(n, (word + 1) * wordBits - 1 - Math.clz32(bits))
      yield { publisher, n }
    }
  }
}
