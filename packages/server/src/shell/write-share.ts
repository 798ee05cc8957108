/**
 * Spreads the writes of a large fan-out over turns, since each is a system call. Beyond a turn's share, output waits in
 * its socket's buffer. It stays in order there, and counts as unsent like that of a slow reader.
 */
import type { LineConnection } from '@jwp/lines'

type Corkable = Pick<LineConnection, 'cork' | 'uncork'>

/** A write takes about 10 µs. A turn makes this many at once, and as many that have waited. */
export const writesPerTurn = 2_048

export class WriteShare {
  #writes = 0
  /** The longest-waiting first. */
  readonly #corked = new Set<Corkable>()

  /** Call before writing to the connection. */
  admit(connection: Corkable): void {
    if (++this.#writes <= writesPerTurn || this.#corked.has(connection)) return
    if (this.#corked.size === 0) setImmediate(this.#release)
    connection.cork()
    this.#corked.add(connection)
  }

  turnEnded(): void {
    this.#writes = 0
  }

  readonly #release = (): void => {
    let left = writesPerTurn
    for (const connection of this.#corked) {
      if (left-- === 0) return void setImmediate(this.#release)
      this.#corked.delete(connection)
      connection.uncork()
    }
  }
}
