/**
 * Caches a namespace's newest log entries while sessions are being recovered. Live entries are appended and older ones
 * are loaded from JWP's history, with no gap or overlap between them.
 */
import type { Connection } from '@jwp/client'
import type { Entry } from './messages.js'

const maxBytes = 64 * 1_024 * 1_024
const bytesOf = ({ raw }: Entry): number => 500 + String(raw.activity['text']).length

/** One cache serves all recoveries, since the clients of a failed node reconnect together and need the same history. */
export class Backlog {
  #entries: Entry[] = []
  #bytes = 0
  #users = 0
  #loading: Promise<boolean> | undefined

  constructor(
    private readonly connection: Connection,
    private readonly topic: string,
    private readonly timeoutMs: number,
  ) {}

  use(): void {
    this.#users++
  }

  release(): void {
    if (--this.#users === 0) this.clear()
  }

  clear(): void {
    this.#entries = []
    this.#bytes = 0
  }

  add(entry: Entry): void {
    if (this.#users === 0) return
    this.#entries.push(entry)
    if ((this.#bytes += bytesOf(entry)) < 2 * maxBytes) return
    for (const old of this.#entries.splice(0, this.#entries.length >> 1)) this.#bytes -= bytesOf(old)
  }

  /**
   * Loads the history back to this timestamp. It pages backwards from a live entry rather than forwards from the
   * client's offset, since a forged offset could stall the connection's other history requests.
   */
  async reach(timestamp: number): Promise<void> {
    while ((this.#entries[0]?.raw.timestamp ?? 0) > timestamp && this.#bytes < maxBytes)
      if (!(await (this.#loading ??= this.#loadPage().finally(() => (this.#loading = undefined))))) return
  }

  /**
   * The entries after this timestamp, or undefined if no entry has exactly this timestamp. Retention removes the oldest
   * entries first, so if that entry still exists, all later ones do.
   */
  after(timestamp: number): Entry[] | undefined {
    const index = this.#entries.findLastIndex(({ raw }) => raw.timestamp === timestamp)
    return index < 0 ? undefined : this.#entries.slice(index + 1)
  }

  /** @returns whether there may be older entries */
  async #loadPage(): Promise<boolean> {
    const first = this.#entries[0]!
    const signal = AbortSignal.timeout(this.timeoutMs)
    const limit = Math.min(1_000, 100 + this.#entries.length)
    const { messages, more, gap } = await this.connection.history(this.topic, {
      before: first.raw.cursor,
      limit,
      signal,
    })
    if (this.#entries[0] !== first) return true
    if (gap !== undefined) return false
    const older = messages.map((raw) => ({ raw }))
    this.#entries.unshift(...older)
    for (const entry of older) this.#bytes += bytesOf(entry)
    return more
  }
}
