/** Checks that every reader receives each stream of numbered messages once and in order. It stores only counters. */

export interface Numbered {
  readonly stream: string
  readonly n: number
}

interface Stream {
  sent: number
  /** Highest acknowledged number. A message up to this number that never arrives counts as lost. */
  safe: number
  /** Highest number received, by reader name. */
  readonly seen: Map<string, number>
  endedMs?: number
}

/** How long to wait for missing acknowledged messages after a stream has ended. */
const missingTimeoutMs = 300_000
/** How long to keep a complete stream after its end, because unacknowledged messages may still arrive. */
const lateArrivalMs = 60_000

export class Ledger {
  readonly #readers: readonly string[]
  readonly #streams = new Map<string, Stream>()
  #count = 0
  lost = 0
  repeated = 0
  received = 0

  constructor(readers: readonly string[]) {
    this.#readers = readers
  }

  open(name: string): string {
    const stream = `${name}-${++this.#count}`
    this.#streams.set(stream, {
      sent: 0,
      safe: 0,
      seen: new Map(this.#readers.map((reader) => [reader, 0])),
    })
    return stream
  }

  next(stream: string): Numbered {
    return { stream, n: ++this.#streams.get(stream)!.sent }
  }

  acknowledged({ stream, n }: Numbered): void {
    const state = this.#streams.get(stream)
    if (state !== undefined) state.safe = Math.max(state.safe, n)
  }

  ended(stream: string, nowMs: number): void {
    const state = this.#streams.get(stream)
    if (state !== undefined) state.endedMs = nowMs
  }

  heard(reader: string, { stream, n }: Partial<Numbered>): void {
    const state = this.#streams.get(String(stream))
    if (state === undefined || n === undefined) return
    this.received++
    const seen = state.seen.get(reader)!
    if (n <= seen) this.repeated++
    else {
      this.lost += n - seen - 1
      state.seen.set(reader, n)
    }
  }

  /** Number of acknowledged messages not yet received, summed over all readers. */
  get missing(): number {
    let missing = 0
    for (const { safe, seen } of this.#streams.values())
      for (const had of seen.values()) missing += Math.max(0, safe - had)
    return missing
  }

  /**
   * Stops tracking the sequences of messages whose publishing ended long enough ago. Their acknowledged messages that
   * have not arrived count as lost.
   */
  settle(nowMs: number): void {
    for (const [name, { safe, seen, endedMs = Infinity }] of this.#streams) {
      const missing = [...seen.values()].reduce((sum, had) => sum + Math.max(0, safe - had), 0)
      if (nowMs - endedMs < (missing === 0 ? lateArrivalMs : missingTimeoutMs)) continue
      this.lost += missing
      this.#streams.delete(name)
    }
  }
}
