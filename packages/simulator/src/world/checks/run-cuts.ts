/**
 * Counts how often a run (a batch of consecutive log entries) is split in the middle. That is no violation; the counts
 * show that the simulation exercises this case.
 */
import { placesContinue, type LinkId, type LogRun, type ServerMessage } from '@jwp/protocol'
import type { ServerEvent } from '@jwp/server/core'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'

export interface CutsInRuns {
  /** How often a batch of consecutive entries was split between two replication messages. */
  batches: number
  /** How often the log was truncated in the middle of a batch of consecutive entries. */
  truncation: number
  /** How often retention dropped only the first part of a batch of consecutive entries. */
  retention: number
}

export class RunCuts extends Checker implements Observer {
  readonly counts: CutsInRuns = { batches: 0, truncation: 0, retention: 0 }
  readonly #lastSent = new Map<string, LogRun>()

  /** Counts the batches of consecutive entries that are split between two LOG messages. */

  serverSends(server: ServerProcess, link: LinkId, message: ServerMessage): void {
    if (message.type !== 'LOG') return
    const key = `${server.id} ${link}`
    const [first] = message.runs
    const before = this.#lastSent.get(key)
    if (first !== undefined && before !== undefined && continues(before, first)) this.counts.batches++
    const last = message.runs.at(-1)
    if (last !== undefined) this.#lastSent.set(key, last)
  }

  serverReports(server: ServerProcess, event: ServerEvent): void {
    // The checker's copy of the log still has the entries truncated in this turn.
    if (event.event === 'entries-cut' && this.#isInsideRun(server, event.from)) this.counts.truncation++
  }

  serverTurnEnded(server: ServerProcess): void {
    const { dropped, hasJustDropped } = this.run.shadow.of(server)
    if (hasJustDropped && this.#isInsideRun(server, dropped + 1)) this.counts.retention++
  }

  #isInsideRun(server: ServerProcess, index: number): boolean {
    const { entries } = this.run.shadow.of(server)
    const before = entries[index - 2]
    const entry = entries[index - 1]
    return (
      before?.kind === 'activity' &&
      entry?.kind === 'activity' &&
      before.publisher === entry.publisher &&
      before.epoch === entry.epoch &&
      before.n + 1 === entry.n &&
      before.timestamp + 1 === entry.timestamp
    )
  }
}

function continues(before: LogRun, run: LogRun): boolean {
  return (
    before.publisher === run.publisher &&
    before.kind === run.kind &&
    before.lastN + 1 === run.firstN &&
    placesContinue(before, run)
  )
}
