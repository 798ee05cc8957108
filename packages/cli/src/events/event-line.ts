/** One event, as a server tells it. */

export interface EventLine {
  /** As ISO 8601. */
  readonly timestamp: string
  readonly server: string
  readonly event: string
  /** `RUN.N`: the Nth of one run of its server. */
  readonly eventId: string
  /** The same in words. */
  readonly message: string
}

/** Servers are asked again when a connection has broken, and tell again what they have told. */
export class NewEvents {
  /** By run. Times would not do: two events may be alike in all, and a calendar may be set back. */
  readonly #newest = new Map<string, number>()

  isNew({ eventId }: EventLine): boolean {
    const [run = '', number] = eventId.split('.')
    if (Number(number) <= (this.#newest.get(run) ?? 0)) return false
    this.#newest.set(run, Number(number))
    return true
  }
}
