/** One caller's view of a watched room: its `Room` object, with its own members and events. */
import type { RoomMember } from '@jwp/client/core'
import { deferred, type Settle } from './deferred.js'
import { NotConnected } from './errors.js'
import { emitGuarded } from './listeners.js'
import { nextTick } from './platform.js'
import { Room, type RoomHandle } from './room.js'

type Change = readonly [id: string, member: RoomMember | undefined]
type Event = readonly [name: 'join' | 'leave' | 'update', ...Change]

export class RoomView {
  readonly room: Room<unknown>
  readonly members = new Map<string, RoomMember>()
  readonly #settleReady: Settle
  #isWatching = true
  #isChangeDue = false
  /** The members were copied from another view, and their `join` events are still due. */
  #isUnannounced = false

  constructor(topic: string, calls: Omit<RoomHandle<unknown>, 'members' | 'ready'>) {
    const [ready, settleReady] = deferred()
    ready.catch(() => undefined)
    this.#settleReady = settleReady
    this.room = new Room(topic, { ...calls, members: this.members, ready })
  }

  /** Begins with a complete member list. The events wait until the caller has added its listeners. */
  copy(members: ReadonlyMap<string, RoomMember>): void {
    for (const [id, member] of members) this.members.set(id, member)
    this.#isUnannounced = true
    nextTick(() => this.#announce())
  }

  /** Applies changes to `members`. @returns a function that emits their events */
  apply(changes: readonly Change[]): () => void {
    const joins = this.#takeJoins()
    const events = changes.map(([id, member]): Event => {
      const before = this.members.get(id)
      if (member === undefined) this.members.delete(id)
      else this.members.set(id, member)
      return [member === undefined ? 'leave' : before === undefined ? 'join' : 'update', id, member ?? before]
    })
    return () => this.#emit([...joins, ...events])
  }

  /** @returns whether the `closed` event has a listener */
  end(error: Error | undefined): boolean {
    if (!this.#isWatching) return false
    this.#isWatching = false
    this.members.clear()
    this.#settleReady(error ?? new NotConnected('presence: the room was closed'))
    return emitGuarded(this.room, 'closed', [error])
  }

  #announce(): void {
    if (this.#isUnannounced) this.#emit(this.#takeJoins())
  }

  #takeJoins(): Event[] {
    if (!this.#isUnannounced) return []
    this.#isUnannounced = false
    return [...this.members].map((entry) => ['join', ...entry])
  }

  #emit(events: readonly Event[]): void {
    if (!this.#isChangeDue)
      nextTick(() => {
        this.#isChangeDue = false
        if (this.#isWatching) emitGuarded(this.room, 'change', [])
      })
    this.#isChangeDue = true
    this.#settleReady()
    for (const [event, ...args] of events) if (this.#isWatching) emitGuarded(this.room, event, args)
  }
}
