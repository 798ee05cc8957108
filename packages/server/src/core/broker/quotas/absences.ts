/** Offline sessions or devices, indexed so that the longest absent of a user, or of all users, is found at once. */
import type { Timestamp } from '@jwp/protocol'
import { DeadlineQueue } from '../../base/deadline-queue.js'

export interface Absence {
  /** The key of the session or device. */
  readonly key: string
  readonly user: string
  readonly since: Timestamp
}

export class Absences {
  /** Many fleets have an account per device. A user's only absence therefore gets no queue, which saves memory. */
  readonly #byUser = new Map<string, Absence | DeadlineQueue<string>>()
  /** The users, by their longest absence. */
  readonly #users = new DeadlineQueue<string>()

  get longest(): Absence | undefined {
    const user = this.#users.next
    return user === undefined ? undefined : this.longestOf(user)
  }

  longestOf(user: string): Absence | undefined {
    const own = this.#byUser.get(user)
    return own instanceof DeadlineQueue ? { key: own.next!, user, since: own.nextMs } : own
  }

  set(absence: Absence): void {
    const { key, user, since } = absence
    const own = this.#byUser.get(user)
    if (own instanceof DeadlineQueue) own.set(key, since)
    else if (own === undefined || own.key === key) this.#byUser.set(user, absence)
    else {
      const queue = new DeadlineQueue<string>()
      queue.set(own.key, own.since)
      queue.set(key, since)
      this.#byUser.set(user, queue)
    }
    this.#rank(user)
  }

  delete(key: string, user: string): void {
    const own = this.#byUser.get(user)
    if (own === undefined) return
    if (own instanceof DeadlineQueue) own.delete(key)
    const isLast = own instanceof DeadlineQueue ? own.next === undefined : own.key === key
    if (isLast) this.#byUser.delete(user)
    this.#rank(user)
  }

  #rank(user: string): void {
    this.#users.set(user, this.longestOf(user)?.since ?? Infinity)
  }
}
