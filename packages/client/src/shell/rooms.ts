/** The open rooms of a connection: their promises, their members and their events. */
import { maxJsonDepth, utf8Length, type Refusal } from '@jwp/protocol'
import { depthOf, roomLimits } from '@jwp/protocol/internal'
import type { ClientInput, RoomEffect, RoomMember } from '@jwp/client/core'
import { BadOption, NotAllowed, NotConnected, Refused } from './errors.js'
import { emitGuarded } from './listeners.js'
import { nextTick } from './platform.js'
import { Room, type RoomOptions } from './room.js'

export interface OpenRoomsNeeds {
  readonly handle: (input: ClientInput) => void
  readonly publisher: () => string | undefined
}

type Settle = (error?: Error) => void

interface Watch {
  readonly room: Room<unknown>
  readonly members: Map<string, RoomMember>
  readonly settleReady: Settle
  readonly options: { graceMs: number | undefined }
  isChangeDue: boolean
}

export class OpenRooms {
  readonly #watches = new Map<number, Watch>()
  readonly #numbers = new Map<string, number>()
  readonly #calls = new Map<number, Settle>()
  #count = 0
  #end: Error | undefined

  constructor(private readonly needs: OpenRoomsNeeds) {}

  get isUsed(): boolean {
    return this.#count > 0
  }

  get size(): number {
    return this.#watches.size
  }

  has(topic: string): boolean {
    return this.#numbers.has(topic)
  }

  open(topic: string, { graceMs }: RoomOptions): Room<unknown> {
    const open = this.#watches.get(this.#numbers.get(topic) ?? 0)
    if (open !== undefined) {
      open.options.graceMs = graceMs ?? open.options.graceMs
      return open.room
    }
    const options = { graceMs }
    const number = ++this.#count
    const members = new Map<string, RoomMember>()
    const [ready, settleReady] = deferred()
    ready.catch(() => undefined)
    let isClosed = false
    const leave = async (): Promise<void> => {
      if (!isClosed && this.#end === undefined)
        await this.#call((call) => ({ type: 'room', does: 'leave', topic, call }))
    }
    const room = new Room<unknown>(topic, {
      ...{ members, ready, leave },
      id: () => this.needs.publisher()?.split('.')[0],
      set: async (value) => {
        if (isClosed || this.#end !== undefined)
          throw this.#end ?? new NotConnected('presence: the room is closed')
        const state = jsonOf(value)
        await this.#call((call) => ({ type: 'room', does: 'set', topic, call, state, ...options }))
      },
      close: () => {
        const left = leave()
        isClosed = true
        if (this.#watches.has(number)) this.needs.handle({ type: 'room', does: 'unwatch', topic })
        this.#unwatch(number, undefined)
        return left
      },
    })
    this.#watches.set(number, { room, members, settleReady, options, isChangeDue: false })
    this.#numbers.set(topic, number)
    if (this.#end === undefined) this.needs.handle({ type: 'room', does: 'watch', topic, watch: number })
    else this.#unwatch(number, this.#end)
    return room
  }

  observe(effect: RoomEffect): void {
    if (effect.type === 'room-changed') return this.#change(effect)
    const error = effect.failure && errorOf(effect.failure)
    if (effect.type === 'room-unwatched') return this.#unwatch(effect.watch, error)
    for (const call of effect.calls) {
      this.#calls.get(call)?.(error)
      this.#calls.delete(call)
    }
  }

  /** A requested close leaves every room, and so supersedes the pending calls as `leave` does. */
  end(error: Error | undefined): void {
    this.#end = error ?? new NotConnected('presence: the connection is closed')
    for (const settle of this.#calls.values()) settle(error)
    this.#calls.clear()
    for (const number of this.#watches.keys()) this.#unwatch(number, error)
  }

  #call(inputOf: (call: number) => ClientInput): Promise<void> {
    const [promise, settle] = deferred()
    this.#calls.set(++this.#count, settle)
    this.needs.handle(inputOf(this.#count))
    return promise
  }

  #change({ watch: number, changes }: Extract<RoomEffect, { type: 'room-changed' }>): void {
    const watch = this.#watches.get(number)
    if (watch === undefined) return
    const { room, members } = watch
    const events = changes.map(([id, member]) => {
      const before = members.get(id)
      if (member === undefined) members.delete(id)
      else members.set(id, member)
      return [
        member === undefined ? 'leave' : before === undefined ? 'join' : 'update',
        id,
        member ?? before,
      ] as const
    })
    if (!watch.isChangeDue)
      nextTick(() => {
        watch.isChangeDue = false
        if (this.#watches.has(number)) emitGuarded(room, 'change', [])
      })
    watch.isChangeDue = true
    watch.settleReady()
    for (const [event, ...args] of events) if (this.#watches.has(number)) emitGuarded(room, event, args)
  }

  #unwatch(number: number, error: Error | undefined): void {
    const watch = this.#watches.get(number)
    if (watch === undefined) return
    this.#watches.delete(number)
    this.#numbers.delete(watch.room.topic)
    watch.members.clear()
    watch.settleReady(error ?? new NotConnected('presence: the room was closed'))
    emitGuarded(watch.room, 'closed', [error])
  }
}

function deferred(): [Promise<void>, Settle] {
  let settle: Settle = () => undefined
  const promise = new Promise<void>((resolve, reject) => {
    settle = (error) => (error === undefined ? resolve() : reject(error))
  })
  return [promise, settle]
}

const errorOf = ({ code, info }: Refusal): Error =>
  code === 'forbidden' ? new NotAllowed(`presence: ${info}`) : new Refused(`presence: ${info}`, { code })

/**
 * Serialises a member's state. Excessive nesting is rejected here, since any server would disconnect the client for it.
 * @throws BadOption
 */
function jsonOf(state: unknown = {}): string {
  let text: string | undefined
  try {
    text = JSON.stringify(state)
  } catch (error) {
    throw new BadOption(`presence: the state cannot be serialised as JSON: ${String(error)}`)
  }
  if (text === undefined) throw new BadOption('presence: the state must be a JSON value')
  if (utf8Length(text) > roomLimits.stateBytes)
    throw new BadOption(`presence: the state exceeds ${roomLimits.stateBytes} bytes`)
  // The stored message wraps the state in two objects.
  if (depthOf({ activity: { state: JSON.parse(text) as unknown } }) > maxJsonDepth)
    throw new BadOption(`presence: the state is nested deeper than ${maxJsonDepth - 2} levels`)
  return text
}
