/**
 * Checks that servers drop log entries only once they exceed `--retention-age` or `--retention-bytes`. Other checkers
 * accept a reported loss only for entries that this one regards as expired.
 */
import type { LogIndex } from '@jwp/protocol'
import { clockJumpsMs } from '../faults/disturbances.js'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import type { World } from '../world.js'
import type { Coverage } from './coverage.js'
import type { LogShadow, ShadowLog } from './log-shadow.js'
import type { Accuse } from './violation.js'

interface LogRetentionNeeds {
  readonly world: () => World
  readonly shadow: LogShadow
  readonly accuse: Accuse
  readonly coverage: Coverage
}

/** The overhead that each entry adds to the log's size, according to docs/operate/storage.md. */
export const entryOverheadBytes = 256
/** Servers read their clocks in whole milliseconds. */
const roundingMs = 1
const guarantee = 'nothing is dropped before its time'

/** Must follow `LogShadow`, which copies the servers' logs, in the list of observers. */
export class LogRetention implements Observer {
  /** When each entry first appeared in any log. */
  readonly #loggedMs = new Map<string, number>()
  readonly #expiredMs = new Map<string, number>()
  readonly #overflowed = new Set<string>()
  readonly #dropped = new Map<ServerProcess, LogIndex>()

  constructor(private readonly run: LogRetentionNeeds) {
    run.shadow.onNewEntry = (key): void => {
      if (!this.#loggedMs.has(key)) this.#loggedMs.set(key, run.world().elapsedMs)
    }
  }

  serverTurnEnded(server: ServerProcess): void {
    const log = this.run.shadow.of(server)
    if (log.hasJustDropped) this.#judgeDropped(server, log)
    this.#dropped.set(server, log.dropped)
  }

  loggedMs(key: string): number | undefined {
    return this.#loggedMs.get(key)
  }

  /** Whether some server had dropped this entry by `atMs`, as its retention limits allow. */
  hasExpired(key: string, atMs = Infinity): boolean {
    const expiredMs = this.#expiredMs.get(key)
    return expiredMs !== undefined && expiredMs <= atMs
  }

  /** Whether this entry was first dropped from a log that exceeded its size limit. */
  hasOverflowed(key: string): boolean {
    return this.#overflowed.has(key)
  }

  /**
   * Whether a replay may omit this entry: some server has dropped it, or it is older than the retention even though the
   * log still has it.
   */
  isBeyondLimits(key: string, atMs: number): boolean {
    return (
      this.hasExpired(key, atMs) ||
      this.ageMs(key, atMs) > this.run.world().servers[0]!.options.limits.retentionMs
    )
  }

  /** The highest age that any server can measure for this entry at that time, or now. */
  ageMs(key: string, atMs = Infinity): number {
    const { plan } = this.run.world()
    const elapsedMs = Math.min(atMs, this.run.world().elapsedMs)
    const loggedMs = this.#loggedMs.get(key) ?? elapsedMs
    return elapsedMs - loggedMs + clockJumpsMs(plan.faults, loggedMs, elapsedMs) + roundingMs
  }

  #judgeDropped(server: ServerProcess, { entries, dropped, justCut }: ShadowLog): void {
    const {
      id,
      options: { limits },
    } = server
    // The entry that opens a term is dropped only with the entries after it, and counts towards the size until then.
    const markers = entries.slice(this.#dropped.get(server), dropped).filter(({ kind }) => kind === 'marker')
    let bytes = markers.length * entryOverheadBytes
    // The server may have applied retention before it truncated in this turn, so the truncated entries count too.
    for (const { body } of justCut) bytes += body.length + entryOverheadBytes
    for (let index = entries.length; index > 0; index--) {
      const { key, body } = entries[index - 1]!
      bytes += body.length + entryOverheadBytes
      if (index > dropped || this.#expiredMs.has(key)) continue
      this.run.coverage.of(guarantee, 'entries').check()
      const ageMs = this.ageMs(key)
      if (ageMs <= limits.retentionMs && bytes <= limits.retentionBytes)
        return this.run.accuse(
          guarantee,
          `${id} dropped ${key} at ${index} after ${Math.round(ageMs)} ms, from a log of ${bytes} bytes`,
        )
      if (bytes > limits.retentionBytes) this.#overflowed.add(key)
      this.#expiredMs.set(key, this.run.world().elapsedMs)
    }
  }
}
