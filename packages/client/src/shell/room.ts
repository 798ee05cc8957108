/** The result of `connection.presence`: who is in the room of a topic. */
import type { Activity } from '@jwp/protocol'
import type { RoomMember } from '@jwp/client/core'
import { EventEmitter } from './emitter.js'

export interface RoomOptions {
  /**
   * How long this member stays if its connection drops and does not resume: 0 to 30,000 milliseconds (default: 3,000). If
   * its server is lost, it stays for at least 5 s. On a room that is open already, it applies from the next `set`.
   */
  readonly graceMs?: number
  /**
   * Gives this call a handle of its own. Aborting the signal removes the handle's listeners and closes it, and the other
   * handles of the room go on.
   */
  readonly signal?: AbortSignal | undefined
}

/** The events of a room, with their listeners' arguments. `members` has the change already. */
export interface RoomEvents<State = Activity> {
  /** A member has joined. Also emitted for each member present when the room becomes ready. */
  join: [id: string, member: RoomMember<State>]
  update: [id: string, member: RoomMember<State>]
  /** A member has left. The argument has its last state. */
  leave: [id: string, member: RoomMember<State>]
  /** Emitted once after a batch of `join`, `update` and `leave` events, and when the room becomes ready. */
  change: []
  /** Watching has ended, with an error unless a close was requested. `members` is empty. */
  closed: [Error | undefined]
}

/** What a room needs of its connection. */
export interface RoomHandle<State> {
  readonly members: ReadonlyMap<string, RoomMember<State>>
  readonly ready: Promise<void>
  id(): string | undefined
  set(state: unknown): Promise<void>
  leave(): Promise<void>
  close(): Promise<void>
}

export class Room<State = Activity> extends EventEmitter<RoomEvents<State>> {
  /** The room's members, by id. Each connection is a separate member, so one user may appear more than once. */
  readonly members: ReadonlyMap<string, RoomMember<State>>
  /**
   * Resolves when `members` is complete. Rejects with NotAllowed without permission, with Refused for a full quota,
   * and with NotConnected if the room or the connection is closed first. Awaiting it is optional.
   */
  readonly ready: Promise<void>
  readonly #handle: RoomHandle<State>

  /** Use `connection.presence`. */
  constructor(
    readonly topic: string,
    handle: RoomHandle<State>,
  ) {
    super()
    this.#handle = handle
    this.members = handle.members
    this.ready = handle.ready
  }

  /** This connection's key in `members`. It changes only if a new session has to begin. */
  get id(): string | undefined {
    return this.#handle.id()
  }

  /**
   * Joins the room, or replaces this member's state: any JSON value of up to 16 KiB. It resolves when this call or a later
   * one is committed, so it waits through an outage. Of rapid calls, watchers may see only the last.
   * @throws BadOption for an invalid state, NotAllowed without permission, Refused (`code`: `no-room`, or
   * `unsupported-version` below feature level 5), NotConnected if the room or the connection is closed
   */
  set(state: State): Promise<void> {
    return this.#handle.set(state)
  }

  /** Leaves the room, unless another handle has joined it too, and goes on watching it. */
  leave(): Promise<void> {
    return this.#handle.leave()
  }

  /** Leaves the room as `leave` does, and stops this handle from watching it. */
  close(): Promise<void> {
    return this.#handle.close()
  }
}
