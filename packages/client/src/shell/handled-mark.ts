/** Reports the last handled message to the core, at most once per turn of the event loop. */
import { afterThisTurn } from './platform.js'

interface Positioned {
  readonly epoch: string
  readonly index: number
}

export class HandledMark<Item extends Positioned> {
  readonly #report: (item: Item) => void
  #last: Item | undefined
  #isScheduled = false

  constructor(report: (item: Item) => void) {
    this.#report = report
  }

  /** Marks this item and all earlier ones as handled. */
  done(item: Item): void {
    this.#last = item
    if (this.#isScheduled) return
    this.#isScheduled = true
    afterThisTurn(() => {
      this.#isScheduled = false
      this.flush()
    })
  }

  flush(): void {
    const last = this.#last
    this.#last = undefined
    if (last !== undefined) this.#report(last)
  }
}
