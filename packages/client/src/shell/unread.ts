/**
 * Whether the program reads the broadcasts: not yet, yes, or never. Broadcasts that come before the first reader wait
 * for it, but not for ever: the program may only publish.
 */
import { backgroundTimeout } from './platform.js'

interface Positioned {
  readonly index: number
}

export interface MissedByReaders {
  readonly from: number
  readonly to: number
  readonly missed: number
}

export class Unread {
  #is: 'awaited' | 'come' | 'given up' = 'awaited'
  #isWaitOver = false
  #stopTimer: (() => void) | undefined
  #missed: MissedByReaders | undefined

  /** Whether the first reader is still expected. */
  get isAwaited(): boolean {
    return this.#is === 'awaited'
  }

  get hasReader(): boolean {
    return this.#is === 'come'
  }

  /** Whether the time limit has passed, so that a full queue ends the wait for a first reader. */
  get isWaitOver(): boolean {
    return this.#isWaitOver
  }

  begin(limitMs: number, onOver: () => void): void {
    if (this.#is !== 'awaited' || this.#stopTimer !== undefined) return
    this.#stopTimer = backgroundTimeout(limitMs, () => {
      this.#isWaitOver = true
      onOver()
    })
  }

  /** Ends the time limit early: the first reader gets only what fits in the queue. */
  endWait(): void {
    this.#isWaitOver = true
  }

  /** The last reader has left, and the next one is awaited like the first. */
  awaitNext(limitMs: number, onOver: () => void): void {
    this.#is = 'awaited'
    this.#isWaitOver = false
    this.#stopTimer = undefined
    this.begin(limitMs, onOver)
  }

  /**
   * Records that a reader has started. Returns, once, the range of broadcasts dropped before then, to be reported as a
   * gap.
   */
  readerStarted(): MissedByReaders | undefined {
    this.#stopTimer?.()
    this.#is = 'come'
    const missed = this.#missed
    this.#missed = undefined
    return missed
  }

  giveUp(): void {
    this.#is = 'given up'
  }

  end(): void {
    this.#stopTimer?.()
  }

  /** Records a broadcast that was dropped unread. */
  dropped({ index }: Positioned): void {
    if (this.#is !== 'given up') return
    const { from = index, missed = 0 } = this.#missed ?? {}
    this.#missed = { from: Math.min(from, index), to: index, missed: missed + 1 }
  }
}
