/**
 * Gives clients and unauthenticated peers a shared time budget per event-loop turn, so that server links and timers run
 * however much those peers send. Readers are served round-robin, and continue where they stopped.
 */
import { performance } from 'node:perf_hooks'

export interface TurnReader {
  /** Handles one piece of input, such as a line or a request. Returns whether more can be handled now. */
  step(): boolean
  /** Closes the connection after `step` has thrown. If absent, the exception propagates to the caller. */
  abort?(error: unknown): void
}

export interface TurnLimits {
  /**
   * The time budget per turn, in milliseconds (default: 8). A higher value clears a flood in fewer turns, but delays
   * heartbeats and links.
   */
  readonly turnMs?: number
  /** One reader's time slice, in milliseconds. Default: 1. */
  readonly readerMs?: number
  /** The most pieces that one reader handles per slice. Default: 256. */
  readonly readerPieces?: number
}

export class TurnShare {
  readonly #turnMs: number
  readonly #readerMs: number
  readonly #readerPieces: number
  /** Readers with pending input, longest-waiting first. */
  readonly #behind = new Set<TurnReader>()
  readonly #chores = new Set<() => void>()
  /** The time used in this turn. */
  #usedMs = 0
  /** Readers that have used up a slice in this turn, so that a further chunk does not give them a new one. */
  readonly #served = new Set<TurnReader>()
  #endIsQueued = false
  #isHeld = false

  constructor({ turnMs = 8, readerMs = 1, readerPieces = 256 }: TurnLimits = {}) {
    this.#turnMs = turnMs
    this.#readerMs = readerMs
    this.#readerPieces = readerPieces
  }

  /** Call when a reader has input. It is served now if the budget allows, otherwise in a later turn. */
  serve(reader: TurnReader): void {
    if (this.#behind.has(reader)) return
    this.#queueEnd()
    if (this.#isHeld || this.#usedMs >= this.#turnMs || this.#served.has(reader)) this.#behind.add(reader)
    else this.#serveOne(reader)
  }

  /**
   * @internal Queues work that no reader must wait for, such as closing thousands of connections. It gets a further half
   * of the budget in each turn.
   */
  later(chore: () => void): void {
    this.#chores.add(chore)
    this.#queueEnd()
  }

  /** Serves no reader until `release`. */
  hold(): void {
    this.#isHeld = true
  }

  release(): void {
    this.#isHeld = false
    this.#serveBehind()
  }

  /** Removes a closed reader. */
  forget(reader: TurnReader): void {
    this.#behind.delete(reader)
    this.#served.delete(reader)
  }

  #serveOne(reader: TurnReader): void {
    const startedMs = performance.now()
    let nowMs = startedMs
    let hasMore = true
    for (let pieces = 0; pieces < this.#readerPieces && nowMs - startedMs < this.#readerMs; pieces++) {
      hasMore = stepOf(reader)
      nowMs = performance.now()
      if (!hasMore) break
    }
    this.#usedMs += nowMs - startedMs
    if (!hasMore) return
    this.#served.add(reader)
    this.#behind.add(reader)
  }

  #queueEnd(): void {
    if (this.#endIsQueued) return
    this.#endIsQueued = true
    // Runs after all socket reads of this turn, including those of server links.
    setImmediate(this.#endTurn)
  }

  readonly #endTurn = (): void => {
    this.#endIsQueued = false
    this.#usedMs = 0
    this.#served.clear()
    if (!this.#isHeld) this.#serveBehind()
  }

  #serveBehind(): void {
    // Half the budget is reserved for readers with little input, so that they need not wait behind a flood.
    for (const reader of this.#behind) {
      if (this.#usedMs >= this.#turnMs / 2) break
      // A reader with more input is re-added at the end of the set, where this loop reaches it again.
      this.#behind.delete(reader)
      this.#serveOne(reader)
    }
    if (this.#chores.size > 0) this.#doChores()
    if (this.#behind.size + this.#chores.size > 0 || this.#usedMs > 0) this.#queueEnd()
  }

  #doChores(): void {
    const untilMs = performance.now() + this.#turnMs / 2
    for (const chore of this.#chores) {
      this.#chores.delete(chore)
      chore()
      if (performance.now() >= untilMs) return
    }
  }
}

function stepOf(reader: TurnReader): boolean {
  try {
    return reader.step()
  } catch (error) {
    if (reader.abort === undefined) throw error
    reader.abort(error)
    return false
  }
}
