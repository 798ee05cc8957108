/**
 * Where the messages of one session stand in the log, until its client has been told: for clients with the feature `places`.
 * Messages that follow one another there are one piece.
 */
import { maxIdWindow, type LogIndex, type LogRun, type MessagePlace } from '@jwp/protocol'

/** More than a client may have on its way. One that does not read its answers must not cost more than that. */
const maxPieces = maxIdWindow

export class MessagePlaces {
  #pieces: MessagePlace[] = []

  /** These messages are in the log, the first of them at `index`. */
  add({ firstN, count, epoch, firstTimestamp }: LogRun, index: LogIndex): void {
    const last = this.#pieces.at(-1)
    const next = { id: firstN, count, epoch, index, timestamp: firstTimestamp }
    if (last !== undefined && continues(last, next))
      this.#pieces[this.#pieces.length - 1] = { ...last, count: last.count + count }
    else this.#pieces.push(next)
    if (this.#pieces.length > maxPieces) this.#pieces.shift()
  }

  /** What stood after `end` will be logged again, elsewhere. */
  cutTo(end: LogIndex): void {
    this.#pieces = this.#pieces
      .filter(({ index }) => index <= end)
      .map((piece) => ({ ...piece, count: Math.min(piece.count, end - piece.index + 1) }))
  }

  clear(): void {
    this.#pieces = []
  }

  /** Of the messages after `after` and up to `upTo`, as far as they are known. */
  between(after: number, upTo: number): MessagePlace[] {
    return this.#pieces.flatMap((piece) => {
      const skipped = Math.max(0, after + 1 - piece.id)
      const count = Math.min(piece.count, upTo - piece.id + 1) - skipped
      if (count <= 0) return []
      const { id, epoch, index, timestamp } = piece
      return { id: id + skipped, count, epoch, index: index + skipped, timestamp: timestamp + skipped }
    })
  }

  /** The client knows them. The last one is kept for who asks again. */
  told(upTo: number): void {
    this.#pieces = this.#pieces.filter(({ id, count }) => id + count - 1 >= upTo)
  }
}

const continues = (last: MessagePlace, next: MessagePlace): boolean =>
  last.epoch === next.epoch &&
  next.id - last.id === last.count &&
  next.index - last.index === last.count &&
  next.timestamp - last.timestamp === last.count
