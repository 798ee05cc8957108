/** Finds and reads a group's messages, in the log or in the history. */
import type { LogIndex } from '@jwp/protocol'
import type { Commit } from '../../replication/log/commit.js'
import type { Log } from '../../replication/log/log.js'
import { cut, type Slice } from '../history/chunks.js'
import type { History } from '../history/history.js'
import { countIn, type Losses } from '../history/losses.js'
import { timestampOf, unbounded, type Query } from '../history/scan.js'
import type { Policies } from '../retention/policies.js'
import type { GroupRow } from './rows.js'

export interface JobsReaderNeeds {
  readonly log: Pick<Log, 'activitiesBetween' | 'base' | 'runFrom'>
  readonly commit: Pick<Commit, 'applied'>
  readonly history: Pick<History, 'inLogOrder' | 'select'>
  readonly losses: Pick<Losses, 'after' | 'readable'>
  readonly policies: Pick<Policies, 'purgedUpTo'>
}

export interface NextJobs {
  readonly slices: readonly Slice[]
  /** There is no other job up to this index. */
  readonly to: LogIndex
  /** An upper bound of the jobs that are gone from that range. */
  readonly missed: number
}

/** Bounds of one search, which keep turns short. */
const maxSteps = 1_024
const maxBytes = 1_048_576

/** @param slices one message each */
export const indexesOf = (slices: readonly Slice[]): Set<LogIndex> =>
  new Set(slices.map(({ index }) => index))

export class JobsReader {
  constructor(private readonly needs: JobsReaderNeeds) {}

  /** Up to `limit` jobs after the cursor. */
  next({ filter, cursor }: GroupRow, limit: number): NextJobs {
    const { log, commit, history, losses } = this.needs
    const [, end] = losses.readable([cursor, commit.applied])
    const query = this.#query(filter, cursor, end)
    const slices: Slice[] = []
    let [to, left, steps, bytes] = [cursor, limit, 0, 0]
    for (const { run, index } of history.inLogOrder(query)) {
      to = Math.max(to, Math.min(end, index - 1))
      if (run === undefined) {
        if (++steps > maxSteps && to > cursor) break
        continue
      }
      if (left === 0 || bytes >= maxBytes) break
      const slice = cut({ run, index }, 0, Math.min(left, run.endWithin(0, maxBytes - bytes)))
      slices.push(slice)
      to += slice.run.count
      left -= slice.run.count
      bytes += slice.run.byteLength
      if (slice.run.count < run.count) break
    }
    const missed = countIn(losses.after(cursor, query.selection), [cursor, to], (after, upTo) =>
      log.activitiesBetween(after, upTo),
    )
    return { slices, to, missed }
  }

  /**
   * One message per slice, without those that this server no longer has.
   * @param indexes ascending
   * @returns undefined while they are being copied from another server
   */
  read(filter: string, indexes: readonly LogIndex[]): Slice[] | undefined {
    const { log, losses, policies } = this.needs
    const archived = indexes.filter((index) => index <= log.base)
    const [first = 1, last = 0] = [archived[0], archived.at(-1)]
    if (archived.length > 0 && losses.readable([first - 1, last])[1] < last) return undefined
    const slices =
      archived.length === 0 ? [] : this.#readArchived(this.#query(filter, first - 1, last), archived)
    for (const index of slices === undefined ? [] : indexes.slice(archived.length)) {
      const run = log.runFrom(index, index)
      if (run.firstTimestamp > policies.purgedUpTo(run.topic)) slices!.push({ run, index })
    }
    return slices
  }

  /** Undefined: a damaged chunk has ended the scan, and will be copied. */
  #readArchived(query: Query, indexes: readonly LogIndex[]): Slice[] | undefined {
    const wanted = new Set(indexes)
    const slices: Slice[] = []
    for (const found of this.needs.history.inLogOrder(query)) {
      if (timestampOf(found) === Infinity) return slices
      const { run, index } = found
      for (let k = 0; k < (run?.count ?? 0); k++)
        if (wanted.has(index + k)) slices.push(cut({ run: run!, index }, k, k + 1))
    }
    return undefined
  }

  #query(filter: string, afterIndex: LogIndex, upTo: LogIndex): Query {
    const selection = this.needs.history.select({
      filters: [filter],
      broadcasts: false,
      obeysPolicies: false,
    })
    return { ...unbounded, selection, isBackward: false, afterIndex, beforeIndex: upTo + 1 }
  }
}
