/**
 * Detects where, in the messages that a node receives, a merge after a partition has replaced the log. Messages from
 * the old log are then logged again with new timestamps. The JWP client discards those duplicates in live delivery, and
 * a session recovery must discard them too.
 */
import type { Broadcast } from '@jwp/client'

/** For each publisher, the highest sequence number that this node had received from a log that a merge has replaced. */
export type Seen = ReadonlyMap<string, number>

type Position = Pick<Broadcast, 'epoch' | 'index' | 'n' | 'publisher'>

/**
 * The most publishers to track. It exceeds a session's limit (`maxSeen` in rooms.ts), so if a merge affects a forgotten
 * publisher, the sessions end instead of recovering with duplicates.
 */
const maxPublishers = 10_000

export class Merges {
  count = 0
  /** The last message of each publisher, oldest first. */
  readonly #last = new Map<string, Position>()
  readonly #rewinds = new Set<{ readonly index: number }>()
  #previous: Position | undefined

  /**
   * Records that the log has been replaced after this index.
   * @returns a function to call once all buffered messages of the old log have been read
   */
  expect(index: number): () => void {
    const rewind = { index }
    this.#rewinds.add(rewind)
    return () => this.#rewinds.delete(rewind)
  }

  /**
   * Records a received message.
   * @returns if it is the first after a merge, each publisher's last sequence number in the replaced part of the log
   */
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
