/** Checks that the clock server's timestamps never repeat or decrease, whatever faults it suffers. */
import type { Observer } from '../observers.js'
import { Checker } from './checker.js'

export class ClockHonesty extends Checker implements Observer {
  #highest = 0

  clockGranted(start: number, count: number): void {
    if (start <= this.#highest) this.accuse('clock rises', `granted ${start} after ${this.#highest}`)
    this.#highest = Math.max(this.#highest, start + count - 1)
  }
}
