/**
 * How far this client has read the log, as a lineage (the last index of each epoch) that it sends to the next server.
 */
import type { Epoch, Lineage, LogIndex } from '@jwp/protocol'

export class SeenLog {
  /** The last log index received in each epoch. It is mutated in place, because every message updates it. */
  #lineage: [Epoch, LogIndex][] = []
  #hasBegun = false

  /** A copy of the lineage received so far. */
  get lineage(): Lineage {
    return this.#lineage.map(([epoch, last]) => [epoch, last] as const)
  }

  get end(): LogIndex {
    return this.#lineage.at(-1)?.[1] ?? 0
  }

  /** Whether the client has a log position to resume from, which may be index 0. */
  get hasBegun(): boolean {
    return this.#hasBegun
  }

  /** Whether this position has been received and not truncated since. */
  has(epoch: Epoch, index: LogIndex): boolean {
    for (let k = this.#lineage.length - 1; k >= 0; k--) {
      const [its, last] = this.#lineage[k]!
      if (its === epoch) return index <= last && index > (this.#lineage[k - 1]?.[1] ?? 0)
    }
    return false
  }

  /** The epoch of the entry at `index`, or undefined if it has not been received. */
  epochAt(index: LogIndex): Epoch | undefined {
    if (index < 1) return undefined
    return this.#lineage.find(([, last]) => index <= last)?.[0]
  }

  /** Starts from the server's lineage, which ends where delivery begins. */
  startAt(lineage: Lineage): void {
    this.#hasBegun = true
    this.#lineage = lineage.map(([epoch, last]) => [epoch, last])
  }

  forget(): void {
    this.#hasBegun = false
    this.#lineage = []
  }

  /**
   * Records that everything up to the entry (`epoch`, `index`) has been received. Skipped indexes hold entries that
   * clients do not see, such as logins. They belong to the previous term, since every change of term is sent, so that
   * term is extended to cover them. Otherwise the lineage would seem to diverge from the server's, which would resend
   * far too much.
   */
  reached(epoch: Epoch, index: LogIndex): void {
    if (index <= this.end) this.#truncate(index - 1)
    const last = this.#lineage.at(-1)
    if (last?.[0] === epoch) {
      last[1] = index
      return
    }
    if (last !== undefined) last[1] = index - 1
    this.#lineage.push([epoch, index])
  }

  #truncate(end: LogIndex): void {
    while (this.#lineage.length > 0 && (this.#lineage.at(-2)?.[1] ?? 0) >= end) this.#lineage.pop()
    const last = this.#lineage.at(-1)
    if (last !== undefined) last[1] = end
  }
}
