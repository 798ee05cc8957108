/** Caches an expensive response briefly, so that a burst of requests computes it once. */
import { performance } from 'node:perf_hooks'

/** How long a response is cached. A higher value makes frequent requests cheaper but staler. */
const freshMs = 100

export class SharedAnswer<Answer> {
  readonly #make: () => Answer
  #last: { readonly answer: Answer; readonly atMs: number } | undefined

  /** @param make computes the response. A returned promise is cached too, even if it rejects */
  constructor(make: () => Answer) {
    this.#make = make
  }

  get(): Answer {
    const nowMs = performance.now()
    if (this.#last === undefined || nowMs - this.#last.atMs >= freshMs)
      this.#last = { answer: this.#make(), atMs: nowMs }
    return this.#last.answer
  }
}
