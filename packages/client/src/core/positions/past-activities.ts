/**
 * The retained and replayed messages that a subscription has received, to discard duplicates when another server
 * continues the replay.
 */
import type { PublisherId } from '@jwp/protocol'
import type { Broadcast } from '../common/effects.js'

const wordBits = 32

export class PastActivities {
  /**
   * A sparse bitmap of message numbers per publisher, since a replay may be long. The highest number is not enough: a
   * message that was skipped as forbidden may arrive later as a retained message.
   */
  readonly #had = new Map<PublisherId, Map<number, number>>()

  /** Records a message. Returns false for a duplicate. */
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
