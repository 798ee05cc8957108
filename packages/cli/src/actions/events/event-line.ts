/** An operator event as a server reports it. */

export interface EventLine {
  /** The event's time in ISO 8601 format. */
  readonly timestamp: string
  readonly server: string
  readonly event: string
  /** `RUN.N`, where RUN identifies the server process and N counts its events. */
  readonly eventId: string
  /** A human-readable description of the event. */
  readonly message: string
}

/** Filters out the events that a server repeats after a reconnect. */
export class EventDeduplicator {
  /** Highest event number seen, by server process. Timestamps would not work: they can be equal or go backwards. */
  readonly #newest = new Map<string, number>()

  isNew({ eventId }: EventLine): boolean {
    const [run = '', number] = eventId.split('.')
    if (Number(number) <= (this.#newest.get(run) ?? 0)) return false
    this.#newest.set(run, Number(number))
    return true
  }
}
