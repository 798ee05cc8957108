/** Limits the rate of events about single clients, of which a fleet causes thousands per second. */
import type { ServerEvent } from '@jwp/server/core'

type ClientEvent = Extract<ServerEvent, { event: 'login' | 'disconnect' | 'subscription-refused' }>

export const isAboutClient = (event: ServerEvent): event is ClientEvent =>
  event.event === 'login' || event.event === 'disconnect' || event.event === 'subscription-refused'

const windowMs = 10_000

export class ClientEventLimit {
  /**
   * Events per kind in the current window. Each disconnect reason is its own kind, so that a frequent one hides no
   * other.
   */
  readonly #counts = new Map<string, number>()
  #timer: NodeJS.Timeout | undefined

  /** @param pass gets the events within the limit, and a summary of the others */
  constructor(
    private readonly maxPerKind: number,
    private readonly pass: (event: ServerEvent) => void,
  ) {}

  add(event: ServerEvent): void {
    if (!isAboutClient(event)) return this.pass(event)
    const kind = event.event === 'disconnect' ? `disconnect (${event.reason})` : event.event
    const count = (this.#counts.get(kind) ?? 0) + 1
    this.#counts.set(kind, count)
    this.#timer ??= setTimeout(() => this.flush(), windowMs).unref()
    if (count <= this.maxPerKind) this.pass(event)
  }

  /** Ends the current rate-limit window, and reports how many events it suppressed. */
  flush(): void {
    const over = [...this.#counts].flatMap(([kind, count]) =>
      count > this.maxPerKind ? [[kind, count - this.maxPerKind] as const] : [],
    )
    clearTimeout(this.#timer)
    this.#timer = undefined
    this.#counts.clear()
    if (over.length > 0)
      this.pass({ event: 'client-events-suppressed', counts: Object.fromEntries(over), forMs: windowMs })
  }
}
