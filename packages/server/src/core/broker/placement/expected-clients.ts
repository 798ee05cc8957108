/**
 * Expiring reservations for clients that are being redirected here. They count as load; otherwise several servers could
 * flood this one with clients at once.
 *
 * Redirected clients cannot be identified, so any login uses up a reservation, even an unrelated one. A second count is
 * used up only by resumed sessions, so that a redirected client whose reservation was taken is not redirected again.
 */
import { earliest } from '../../base/earliest.js'
import type { CommonParts } from '../common/parts.js'

type ExpectedClientsNeeds = Pick<CommonParts, 'time'>
/** Time for a redirected client to connect and log in, including password hashing. */
const expectedForMs = 2_000

export class ExpectedClients {
  readonly #slots = new Reservations()
  readonly #sessions = new Reservations()

  constructor(private readonly needs: ExpectedClientsNeeds) {}

  get count(): number {
    return this.#slots.count
  }

  add(count: number): void {
    const untilMs = this.needs.time.nowMs + expectedForMs
    this.#slots.add(count, untilMs)
    this.#sessions.add(count, untilMs)
  }

  /**
   * Call on login.
   * @returns whether a reservation was used
   */
  arrived(): boolean {
    return this.#slots.take()
  }

  /**
   * Call when a session resumes.
   * @returns whether one was expected, even if another client took its slot
   */
  resumed(): boolean {
    return this.#sessions.take()
  }

  tick(): void {
    const { nowMs } = this.needs.time
    this.#slots.forget(nowMs)
    this.#sessions.forget(nowMs)
  }

  nextDeadlineMs(): number | undefined {
    return earliest(this.#slots.nextDeadlineMs(), this.#sessions.nextDeadlineMs())
  }
}

/** A queue of expiring reservations, one per client. */
class Reservations {
  /** The reservations, grouped by expiry time, oldest first. */
  readonly #groups: { count: number; readonly untilMs: number }[] = []
  count = 0

  add(count: number, untilMs: number): void {
    this.count += count
    const newest = this.#groups.at(-1)
    if (newest?.untilMs === untilMs) newest.count += count
    else this.#groups.push({ count, untilMs })
  }

  take(): boolean {
    const oldest = this.#groups[0]
    if (oldest === undefined) return false
    this.count--
    if (--oldest.count === 0) this.#groups.shift()
    return true
  }

  forget(nowMs: number): void {
    while (this.#groups[0] !== undefined && this.#groups[0].untilMs <= nowMs)
      this.count -= this.#groups.shift()!.count
  }

  nextDeadlineMs(): number | undefined {
    return this.#groups[0]?.untilMs
  }
}
