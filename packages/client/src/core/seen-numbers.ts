/**
 * The highest message number of each publisher, so that nothing is delivered twice. A publisher's messages arrive in
 * order, so that one number is enough.
 *
 * Every client session is a publisher, so over the years there are many. Only messages that may still change their
 * position can come twice, and a publisher that was silent while tens of thousands of others published has none. So
 * publishers live in two generations: when the young one is full, it replaces the old one. That costs one map write per
 * message.
 */
import type { PublisherId } from '@jwp/protocol'

export class SeenNumbers {
  readonly #generationSize: number
  #young = new Map<PublisherId, number>()
  #old: ReadonlyMap<PublisherId, number> | undefined

  /** @param maxPublishers at least half this many are remembered: those that published last */
  constructor(maxPublishers: number) {
    this.#generationSize = Math.max(1, Math.ceil(maxPublishers / 2))
  }

  /** Records a message. Returns false for a duplicate. */
  isNew({ publisher, n }: { readonly publisher: PublisherId; readonly n: number }): boolean {
    const highest = this.#young.get(publisher) ?? this.#old?.get(publisher) ?? 0
    if (this.#young.size >= this.#generationSize && !this.#young.has(publisher)) {
      this.#old = this.#young
      this.#young = new Map()
    }
    this.#young.set(publisher, Math.max(n, highest))
    return n > highest
  }
}
