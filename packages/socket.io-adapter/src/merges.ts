/**
 * Finds the point in a node's stream where a merge has replaced its log. Messages that it had applied from the old log
 * are logged again later, with new timestamps. Its connection discards those copies, and a replay must too.
 */
import type { Broadcast } from '@jwp/client'

/** By publisher: the number of its last message that the node had applied of the replaced log. */
export type Seen = ReadonlyMap<string, number>

type Position = Pick<Broadcast, 'epoch' | 'index' | 'n' | 'publisher'>

/** More than a session remembers, so that forgetting the oldest cannot go unnoticed. */
const maxPublishers = 10_000

export class Merges {
  count = 0
  /** The last message of each publisher, oldest first. */
  readonly #last = new Map<string, Position>()
  readonly #rewinds = new Set<{ readonly index: number }>()
  #previous: Position | undefined

  /** Records that the log has been replaced after this index. @returns a function to call once the stream is past it */
  expect(index: number): () => void {
    const rewind = { index }
    this.#rewinds.add(rewind)
    return () => this.#rewinds.delete(rewind)
  }

  /** @returns what was seen of the replaced log, if this message is the first after it */
  take({ epoch, index, n, publisher }: Position): Seen | undefined {
    const previous = this.#previous
    const seen =
      previous !== undefined && previous.epoch !== epoch ? this.#seenBeyondRewind(previous) : undefined
    if (previous?.publisher !== publisher) this.#last.delete(publisher)
    this.#last.set(publisher, (this.#previous = { epoch, index, n, publisher }))
    if (this.#last.size > maxPublishers) this.#last.delete(this.#last.keys().next().value!)
    return seen
  }

  #seenBeyondRewind(previous: Position): Seen | undefined {
    const common = Math.min(...Array.from(this.#rewinds, ({ index }) => index))
    if (previous.index <= common) return undefined
    this.count++
    return new Map(
      [...this.#last].filter(([, { index }]) => index > common).map(([publisher, { n }]) => [publisher, n]),
    )
  }
}
