/** Counts the messages that this server's stores have given up, by cause, and logs them at a limited rate. */
import type { LogIndex, LossStatus } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { ClientOutput } from './client-outbox.js'

/**
 * - `pending`: dropped here while a backlog, an MQTT session or a group waited for them.
 * - `history`: dropped here while their retention policy wanted them.
 * - `jobs`: counted as missed by a group.
 * - `retained`: delivered, but not retained as their publisher asked.
 */
export type LossKind = 'pending' | 'history' | 'jobs' | 'retained'

/** Why messages were lost. `not-found` means that no reachable server has them. */
export type LossCause =
  'backlog-bytes' | 'backlog-age' | 'history-full' | 'disk-low' | 'damage' | 'not-found' | 'purge' | 'quota'

export interface Loss {
  readonly kind: LossKind
  readonly cause: LossCause
  /** The number of lost messages, or an upper bound if they can no longer be counted. */
  readonly count: number
  /** The topic, or for jobs the group. */
  readonly name?: string | undefined
}

/**
 * Reports discarded backlogs to the history, which counts their lost messages. Declared here for the modules that may
 * not import `history/`.
 */
export interface BacklogEnds {
  expire(cursors: Iterable<readonly [filter: string, after: LogIndex, ...unknown[]]>, cause?: LossCause): void
  purge(filter: string): void
}

interface Row {
  total: number
  lastMs: number
  /** The losses that have not been logged yet, under the topic or group name of the first. */
  unlogged: Loss
  logsFromMs: number
}

/** The first loss of each kind and cause is logged at once. Further losses are summed over this period. */
const logEveryMs = 60_000
const maxNameLength = 128

export class LossLedger {
  /** Changes with every loss. */
  revision = 0
  readonly #rows = new Map<string, Row>()

  constructor(
    private readonly needs: Pick<Shared, 'time'> & { readonly outbox: Pick<ClientOutput, 'report'> },
  ) {}

  get status(): LossStatus[] {
    return [...this.#rows.values()].map(({ total, lastMs, unlogged: { kind, cause } }) => ({
      kind,
      cause,
      count: total,
      agoMs: Math.round(this.needs.time.nowMs - lastMs),
    }))
  }

  /** Restores the counts from the `status` of the previous server process, which ended `elapsedMs` ago. */
  resume(losses: readonly LossStatus[], elapsedMs: number): void {
    for (const { kind, cause, count, agoMs } of losses) {
      const row = this.#rowOf({ kind, cause, count } as Loss)
      if (row.total === 0) row.lastMs = this.needs.time.nowMs - agoMs - elapsedMs
      row.total += count
    }
  }

  record(loss: Loss): void {
    if (loss.count <= 0) return
    this.revision++
    const { nowMs } = this.needs.time
    const row = this.#rowOf(loss)
    const { count } = row.unlogged
    row.unlogged = { ...(count === 0 ? loss : row.unlogged), count: count + loss.count }
    row.total += loss.count
    row.lastMs = nowMs
    row.logsFromMs = Math.max(row.logsFromMs, count === 0 ? nowMs : 0)
  }

  tick(): void {
    const { time, outbox } = this.needs
    for (const row of this.#rows.values()) {
      const { unlogged } = row
      if (unlogged.count === 0 || time.nowMs < row.logsFromMs) continue
      const { kind, cause, count, name } = unlogged
      outbox.report({ event: 'messages-lost', kind, cause, count, of: name?.slice(0, maxNameLength) })
      row.unlogged = { kind, cause, count: 0 }
      row.logsFromMs = time.nowMs + logEveryMs
    }
  }

  nextDeadlineMs(): number | undefined {
    let next: number | undefined
    for (const { unlogged, logsFromMs } of this.#rows.values())
      if (unlogged.count > 0) next = Math.min(next ?? Infinity, logsFromMs)
    return next
  }

  #rowOf(loss: Loss): Row {
    const key = `${loss.kind} ${loss.cause}`
    const row = this.#rows.get(key) ?? { total: 0, lastMs: 0, unlogged: { ...loss, count: 0 }, logsFromMs: 0 }
    this.#rows.set(key, row)
    return row
  }
}
