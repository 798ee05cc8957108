/** J8: the clock never grants a number twice and never goes back, whatever happens to it. */
import type { Observer } from '../observers.js'
import { Checker } from './checker.js'

export class ClockHonesty extends Checker implements Observer {
  #highest = 0

  clockGranted(start: number, count: number): void {
    if (start <= this.#highest) this.accuse('clock rises', `granted ${start} after ${this.#highest}`)
    this.#highest = Math.max(this.#highest, start + count - 1)
  }
}
