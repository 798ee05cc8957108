/**
 * Detects duplicates by storing each publisher's highest message number. That is enough because a publisher's messages
 * arrive in order.
 *
 * Every client session is a publisher, so idle ones must be forgotten. This is safe because only recent messages, whose
 * log position may still change, can arrive twice. Publishers are kept in two maps: when the young one is full, it
 * replaces the old one. That costs one map write per message.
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
