/** The subset of Node's `EventEmitter` that the client and its users need, for browsers. */
type Listener = (...args: unknown[]) => void

interface Registration {
  readonly call: Listener
  readonly once: boolean
}

export class EventEmitter {
  readonly #listeners = new Map<string, readonly Registration[]>()

  on(event: string, call: Listener): this {
    return this.#add(event, call, false)
  }

  addListener(event: string, call: Listener): this {
    return this.#add(event, call, false)
  }

  once(event: string, call: Listener): this {
    return this.#add(event, call, true)
  }

  off(event: string, call: Listener): this {
    const listeners = this.#listenersOf(event)
    const index = listeners.findLastIndex((each) => each.call === call)
    if (index !== -1)
      this.#listeners.set(
        event,
        listeners.filter((_, k) => k !== index),
      )
    return this
  }

  removeListener(event: string, call: Listener): this {
    return this.off(event, call)
  }

  removeAllListeners(event?: string): this {
    if (event === undefined) this.#listeners.clear()
    else this.#listeners.delete(event)
    return this
  }

  listenerCount(event: string): number {
    return this.#listenersOf(event).length
  }

  emit(event: string, ...args: unknown[]): boolean {
    const listeners = this.#listenersOf(event)
    for (const { call, once } of listeners) {
      if (once) this.off(event, call)
      call.apply(this, args)
    }
    return listeners.length > 0
  }

  /** Listener lists are replaced rather than mutated, so an `emit` in progress is not affected. */
  #add(event: string, call: Listener, once: boolean): this {
    this.emit('newListener', event, call)
    this.#listeners.set(event, [...this.#listenersOf(event), { call, once }])
    return this
  }

  #listenersOf(event: string): readonly Registration[] {
    return this.#listeners.get(event) ?? []
  }
}
