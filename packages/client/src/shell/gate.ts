/** A condition that requests wait for. Unlike a pending promise, it keeps nothing of a waiter that has timed out. */
import { startTimeout } from './deadline.js'
import { NotPublished } from './errors.js'

export class Gate {
  readonly #waiters = new Set<() => void>()
  #outcome: 'open' | Error | undefined

  open(): void {
    this.#settle('open')
  }

  fail(error: Error): void {
    this.#settle(error)
  }

  /** @param withinMs the caller's timeout, for the error message. @throws NotPublished */
  pass(untilMs: number, withinMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const finish = (): void => {
        if (this.#outcome === 'open') resolve()
        else reject(new NotPublished(this.#outcome?.message ?? `no server within ${withinMs} ms`))
      }
      if (this.#outcome !== undefined) return finish()
      const waiter = (): void => {
        cancelTimeout()
        this.#waiters.delete(waiter)
        finish()
      }
      const cancelTimeout = startTimeout(Math.max(0, untilMs - performance.now()), waiter)
      this.#waiters.add(waiter)
    })
  }

  #settle(outcome: 'open' | Error): void {
    this.#outcome ??= outcome
    for (const waiter of this.#waiters) waiter()
  }
}
