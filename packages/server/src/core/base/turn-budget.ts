/**
 * The one budget for work that can wait, so that no turn is long enough for a server to be taken for dead. A core has no
 * clock, so each piece of work is charged an estimate of its CPU time, in microseconds.
 *
 * A component takes at least one step whenever it is called, so that none starves. A step should cost under a
 * millisecond.
 */

/** Work in steps. Each `yield` gives the cost of the step that it ends; the state may change before the next one. */
export type Steps<Result> = Generator<number, Result, void>

/** Takes all steps without a pause. */
export function finish<Result>(steps: Iterator<unknown, Result, void>): Result {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

/** A fifth of the limit of 100 ms per turn. The rest is for the turn's input, garbage collection and bad estimates. */
const defaultTurnUs = 20_000
/** The speed of reading, encoding and writing messages. Searches count their steps in bytes too. */
const bytesPerUs = 64

export class TurnBudget {
  #leftUs: number
  #hasDeferred = false

  constructor(private readonly turnUs = defaultTurnUs) {
    this.#leftUs = turnUs
  }

  get isSpent(): boolean {
    return this.#leftUs <= 0
  }

  get leftUs(): number {
    return Math.max(0, this.#leftUs)
  }

  get leftBytes(): number {
    return this.leftUs * bytesPerUs
  }

  spendBytes(bytes: number): void {
    this.#leftUs -= bytes / bytesPerUs
  }

  spend(costUs: number): void {
    this.#leftUs -= costUs
  }

  /** Call when work is left for lack of budget. A full turn, with all timers and housekeeping, then follows at once. */
  defer(): void {
    this.#hasDeferred = true
  }

  /** Takes steps while the budget lasts. If the result is not `done`, call again in the next turn. */
  run<Result>(steps: Iterator<number, Result, void>): IteratorResult<number, Result> {
    for (;;) {
      const step = steps.next()
      if (step.done === true) return step
      this.spend(step.value)
      if (!this.isSpent) continue
      this.defer()
      return step
    }
  }

  /** Ends a turn. @returns whether work was deferred in it */
  refill(): boolean {
    const hasDeferred = this.#hasDeferred
    this.#leftUs = this.turnUs
    this.#hasDeferred = false
    return hasDeferred
  }
}

/** Steps that several callers share. Each may take further ones, and all get the result. */
export class SharedSteps<Result> implements Iterator<number, Result, void> {
  #end: IteratorReturnResult<Result> | undefined

  constructor(private readonly steps: Steps<Result>) {}

  next(): IteratorResult<number, Result> {
    const step = this.#end ?? this.steps.next()
    if (step.done === true) this.#end = step
    return step
  }
}
