/** The newest entries of a namespace, while recoveries need them: history that ends exactly where live entries begin. */
import type { Connection } from '@jwp/client'
import type { Entry } from './messages.js'

const maxBytes = 64 * 1_024 * 1_024
const bytesOf = ({ raw }: Entry): number => 500 + String(raw.activity['text']).length

/** The clients of a failed node return together, and share one reading of the history. */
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

  /** Pages backwards from a live entry, since a forged cursor could stall the connection's other history requests. */
  async reach(timestamp: number): Promise<void> {
    while ((this.#entries[0]?.raw.timestamp ?? 0) > timestamp && this.#bytes < maxBytes)
      if (!(await (this.#loading ??= this.#loadPage().finally(() => (this.#loading = undefined))))) return
  }

  /**
   * The entries after this timestamp, or undefined if no entry has it. Retention removes the oldest first, so that
   * entry proves that the rest are complete.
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
