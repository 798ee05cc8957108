/** The filters of a resumed session stay subscribed until the program subscribes to them itself, but not for ever. */
import { visibleText } from '@jwp/protocol'
import { backgroundTimeout } from './platform.js'

const resumedLimitMs = 30_000

export class ResumedFilters {
  readonly filters: Set<string>
  readonly #unsubscribe: (filters: readonly string[]) => void
  #stopTimer: (() => void) | undefined

  constructor(filters: readonly string[] | undefined, unsubscribe: (filters: readonly string[]) => void) {
    this.filters = new Set(filters)
    this.#unsubscribe = unsubscribe
  }

  startTimer(warn: (warning: string) => void): void {
    this.#stopTimer = backgroundTimeout(resumedLimitMs, () => {
      const left = [...this.filters]
      this.release(left)
      if (left.length > 0)
        warn(
          visibleText(`unsubscribed from ${left.join(', ')}: not opened within ${resumedLimitMs / 1_000} s`),
        )
    })
  }

  /** Releases filters that the program has subscribed to itself, or has not opened in time. */
  release(filters: readonly string[]): void {
    const released = filters.filter((filter) => this.filters.delete(filter))
    if (released.length > 0) this.#unsubscribe(released)
  }

  end(): void {
    this.#stopTimer?.()
  }
}
