/**
 * The open rooms of a connection. A room has one watch and at most one membership, which its handles share. Each call
 * with a signal gets a handle of its own. All calls without one get the same handle, which released programs rely on.
 */
import { maxJsonDepth, utf8Length, type Refusal } from '@jwp/protocol'
import { depthOf, roomLimits } from '@jwp/protocol/internal'
import type { ClientInput, RoomEffect } from '@jwp/client/core'
import { deferred, type Settle } from './deferred.js'
import { BadOption, NotAllowed, NotConnected, Refused } from './errors.js'
import { warn } from './platform.js'
import { RoomClaims } from './room-claims.js'
import { RoomView } from './room-view.js'
import type { Room, RoomOptions } from './room.js'

export interface OpenRoomsNeeds {
  readonly handle: (input: ClientInput) => void
  readonly publisher: () => string | undefined
}

interface Watch {
  readonly number: number
  readonly topic: string
  readonly views: Set<RoomView>
  /** The handle of the calls without a signal. */
  shared: { readonly view: RoomView; readonly options: { graceMs: number | undefined } } | undefined
  /** Whether the first member list has arrived. */
  isReady: boolean
}

export class OpenRooms {
  readonly #watches = new Map<number, Watch>()
  readonly #byTopic = new Map<string, Watch>()
  readonly #claims = new RoomClaims()
  readonly #calls = new Map<number, Settle>()
  /** Functions that remove the listeners from signals, which may outlive the connection. */
  readonly #signalRemovers = new Set<() => void>()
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
    return this.#byTopic.has(topic)
  }

  open(topic: string, { graceMs, signal }: RoomOptions): Room<unknown> {
    const open = this.#byTopic.get(topic)
    if (signal === undefined && open?.shared !== undefined) {
      open.shared.options.graceMs = graceMs ?? open.shared.options.graceMs
      return open.shared.view.room
    }
    const watch = open ?? {
      number: ++this.#count,
      topic,
      views: new Set(),
      shared: undefined,
      isReady: false,
    }
    const options = { graceMs }
    const view = this.#newView(watch, options, signal)
    if (this.#end !== undefined || signal?.aborted === true) {
      view.end(this.#end)
      return view.room
    }
    const [other] = watch.views
    if (watch.isReady) view.copy(other!.members)
    watch.views.add(view)
    if (signal === undefined) watch.shared = { view, options }
    if (open === undefined) {
      this.#watches.set(watch.number, watch)
      this.#byTopic.set(topic, watch)
      this.needs.handle({ type: 'room', does: 'watch', topic, watch: watch.number })
    }
    return view.room
  }

  observe(effect: RoomEffect): void {
    if (effect.type === 'room-changed') return this.#change(effect)
    const error = effect.failure && errorOf(effect.failure)
    if (effect.type === 'room-unwatched') return this.#unwatch(this.#watches.get(effect.watch), error)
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
    for (const remove of this.#signalRemovers) remove()
    for (const watch of this.#watches.values()) this.#unwatch(watch, error)
  }

  #newView(
    watch: Watch,
    options: { graceMs: number | undefined },
    signal: AbortSignal | undefined,
  ): RoomView {
    const { topic } = watch
    const claimant = signal === undefined ? this : options
    let isClosed = signal?.aborted === true
    const leave = async (): Promise<void> => {
      if (!isClosed && this.#end === undefined && this.#claims.release(topic, claimant))
        await this.#call((call) => ({ type: 'room', does: 'leave', topic, call }))
    }
    const set = async (value: unknown): Promise<void> => {
      if (isClosed || this.#end !== undefined)
        throw this.#end ?? new NotConnected('presence: the room is closed')
      const state = jsonOf(value)
      const withdraw = this.#claims.add(topic, claimant)
      try {
        await this.#call((call) => ({ type: 'room', does: 'set', topic, call, state, ...options }))
      } catch (error) {
        withdraw()
        throw error
      }
    }
    const close = (): Promise<void> => {
      const left = leave()
      isClosed = true
      forgetSignal()
      this.#remove(watch, view)
      return left
    }
    const abort = (): void => {
      view.room.removeAllListeners()
      close().catch(() => undefined)
    }
    const forgetSignal = (): void => {
      signal?.removeEventListener('abort', abort)
      this.#signalRemovers.delete(forgetSignal)
    }
    if (signal !== undefined && !isClosed && this.#end === undefined) {
      signal.addEventListener('abort', abort)
      this.#signalRemovers.add(forgetSignal)
    }
    const view = new RoomView(topic, { id: () => this.needs.publisher()?.split('.')[0], set, leave, close })
    return view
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
    watch.isReady = true
    // Update all views before any listener runs, since a listener may open another view, which copies the members.
    for (const emit of [...watch.views].map((view) => view.apply(changes))) emit()
  }

  #remove(watch: Watch, view: RoomView): void {
    if (watch.shared?.view === view) watch.shared = undefined
    if (watch.views.delete(view) && watch.views.size === 0) {
      this.#unwatch(watch, undefined)
      this.needs.handle({ type: 'room', does: 'unwatch', topic: watch.topic })
    }
    view.end(undefined)
  }

  #unwatch(watch: Watch | undefined, error: Error | undefined): void {
    if (watch === undefined) return
    this.#watches.delete(watch.number)
    this.#byTopic.delete(watch.topic)
    const views = [...watch.views]
    watch.views.clear()
    const heard = views.filter((view) => view.end(error))
    // The end of the whole connection has an event of its own.
    if (error !== undefined && heard.length === 0 && this.#end === undefined)
      warn(`the room ${watch.topic} is no longer watched: ${error.message}`)
  }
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
