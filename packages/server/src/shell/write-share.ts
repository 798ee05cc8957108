/**
 * Spreads the writes of a large fan-out over turns, since each is a system call. Beyond a turn's share, output waits in
 * its socket's buffer. It stays in order there, and counts as unsent like that of a slow reader.
 */
import type { LineConnection } from '@jwp/lines'

type Corkable = Pick<LineConnection, 'cork' | 'uncork'>

/** A small write takes about 10 µs. A turn makes this many at once, and as many that have waited. */
export const writesPerTurn = 2_048

/** The number of small writes that this one counts as. The cap keeps a few hundred busy subscribers from waiting. */
const weightOf = (bytes: number): number => Math.min(4, 1 + Math.floor(bytes / 4_096))

export class WriteShare {
  #writes = 0
  /** The connections with the bytes that wait for them, the longest-waiting first. */
  readonly #corked = new Map<Corkable, number>()

  /** Call before writing to the connection. */
  admit(connection: Corkable, bytes: number): void {
    const waiting = this.#corked.size === 0 ? undefined : this.#corked.get(connection)
    if (waiting === undefined) {
      if ((this.#writes += weightOf(bytes)) <= writesPerTurn) return
      if (this.#corked.size === 0) setImmediate(this.#release)
      connection.cork()
    }
    this.#corked.set(connection, (waiting ?? 0) + bytes)
  }

  turnEnded(): void {
    this.#writes = 0
  }

  readonly #release = (): void => {
    let left = writesPerTurn
    for (const [connection, bytes] of this.#corked) {
      if ((left -= weightOf(bytes)) < 0) return void setImmediate(this.#release)
      this.#corked.delete(connection)
      connection.uncork()
    }
  }
}
