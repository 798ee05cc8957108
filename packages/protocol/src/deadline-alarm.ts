/** A single timer for a state machine's next deadline. It is pure: the clock and timers are injected. */

export interface AlarmClock {
  /** The current time, on the same scale as the deadlines. It goes back only if the underlying clock does. */
  nowMs(): number
  /**
   * Calls back once, asynchronously, at or after `atMs`, or earlier if the timer cannot wait that long. For a time in
   * the past, it calls back after the events that are already pending.
   *
   * @returns a function that cancels the call
   */
  at(atMs: number, call: () => void): () => void
}

/**
 * How the alarm reacts when the deadline moves. The last two are for simulated time, where timers are free.
 * - `lazy`: keeps a timer that will fire too early and rechecks then, which is cheaper than one per turn.
 * - `exact`: sets a timer for each new deadline, so every alarm is due.
 * - `anew`: like `exact`, but every update resets the timer, behind all other events of the same instant.
 */
export type AlarmManner = 'lazy' | 'exact' | 'anew'

export class DeadlineAlarm {
  readonly #clock: AlarmClock
  readonly #manner: AlarmManner
  readonly #next: () => number | undefined
  readonly #due: () => void
  #cancel: (() => void) | undefined
  /** The time at which the current timer fires. */
  #setForMs = Infinity
  /** When the current timer was set. */
  #setAtMs = 0

  /**
   * @param next returns the current deadline, or undefined or `Infinity` for none
   * @param due called when the deadline is reached. Its handler must call `update` afterwards
   */
  constructor(clock: AlarmClock, manner: AlarmManner, next: () => number | undefined, due: () => void) {
    this.#clock = clock
    this.#manner = manner
    this.#next = next
    this.#due = due
  }

  /** Call whenever the deadline may have moved. */
  update(): void {
    const deadlineMs = this.#next() ?? Infinity
    if (deadlineMs === Infinity) return this.stop()
    // In simulated time, all overdue deadlines are clamped to now, so that they compare equal.
    const atMs = this.#manner === 'lazy' ? deadlineMs : Math.max(this.#clock.nowMs(), Math.ceil(deadlineMs))
    if (this.#canKeepTimer(atMs)) return
    this.#cancel?.()
    this.#setForMs = atMs
    this.#setAtMs = this.#clock.nowMs()
    this.#cancel = this.#clock.at(atMs, this.#onTimer)
  }

  stop(): void {
    this.#cancel?.()
    this.#cancel = undefined
    this.#setForMs = Infinity
  }

  /** Whether the current timer can be kept for this deadline. */
  #canKeepTimer(atMs: number): boolean {
    switch (this.#manner) {
      case 'lazy':
        return this.#setForMs <= atMs && !this.#isWorthResetting(atMs)
      case 'exact':
        return this.#setForMs === atMs
      case 'anew':
        return false
    }
  }

  /**
   * Whether the timer would fire too early and half its wait has passed. Resetting it then saves an idle process a
   * needless wake-up, while a busy one resets it only once per half period instead of every turn.
   */
  #isWorthResetting(atMs: number): boolean {
    if (this.#setForMs === atMs) return false
    const nowMs = this.#clock.nowMs()
    return nowMs < this.#setForMs && nowMs - this.#setAtMs >= this.#setForMs - nowMs
  }

  readonly #onTimer = (): void => {
    this.#cancel = undefined
    this.#setForMs = Infinity
    if (this.#manner === 'lazy' && this.#clock.nowMs() < (this.#next() ?? Infinity)) this.update()
    else this.#due()
  }
}
