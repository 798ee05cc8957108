/** Resolves the start of a replay to a log index, and reports what is past retention. */
import {
  timestampAtUnixMs,
  unixMsOfTimestamp,
  type Platform,
  type Epoch,
  type LogIndex,
  type ReplayStart,
  type Timestamp,
} from '@jwp/protocol'
import type { Log } from '../../replication/log/log.js'
import type { History, Wanted } from '../history/history.js'
import { countIn, type Losses } from '../history/losses.js'

export interface ReplayStartNeeds {
  readonly log: Pick<Log, 'activitiesBetween' | 'at' | 'base' | 'lastOf'>
  readonly platform: Pick<Platform, 'isoTime'>
  readonly history: Pick<History, 'indexBefore' | 'select'>
  readonly losses: Pick<Losses, 'after' | 'goneUpTo' | 'holes'>
}

export interface ReplayBeginning {
  /** Replay the entries after this index, and the last N matches before it. */
  readonly after?: LogIndex
  readonly last?: number
  /** Leave out messages before this timestamp. */
  readonly since?: Timestamp
  /** Losses up to this index need no further report. */
  readonly reportedUpTo?: LogIndex
  /** Fields for the reply. */
  readonly answer: {
    /** Messages past retention, of all topics. */
    readonly missed?: number
    /** Why the replay is incomplete. */
    readonly info?: string
  }
}

type Filters = Pick<Wanted, 'broadcasts' | 'filters'>

/** @param end the last index to replay */
export function beginningOf(
  needs: ReplayStartNeeds,
  from: ReplayStart,
  end: LogIndex,
  wanted: Filters,
): ReplayBeginning {
  const { epoch, index } = from
  const place = epoch === undefined || index === undefined ? undefined : { epoch, index }
  const atPlace = place && beginningAfter(needs, place, end, wanted)
  if ('last' in from) return { last: from.last, ...(atPlace ?? { answer: {} }) }
  if (!('time' in from)) return atPlace!
  const atTime = beginningAt(needs, timestampAtUnixMs(from.time), end, wanted)
  if (atPlace === undefined) return atTime
  // Within the archive, a time resolves only to the start of its batch.
  return atTime.after <= atPlace.after && atPlace.after >= needs.log.base
    ? atTime
    : { ...atTime, ...atPlace, since: 0, after: Math.min(atTime.after, atPlace.after) }
}

interface BeginningAt extends ReplayBeginning {
  readonly after: LogIndex
}

function beginningAfter(
  { log, history, losses }: ReplayStartNeeds,
  { epoch, index }: { readonly epoch: Epoch; readonly index: LogIndex },
  end: LogIndex,
  wanted: Filters,
): BeginningAt {
  // A truncated position maps to the end of its epoch in this log.
  const place = index === 0 ? 0 : log.lastOf(epoch, index)
  const after = Math.min(place ?? 0, end)
  const lost = losses.after(after, history.select({ ...wanted, obeysPolicies: false }))
  const reportedUpTo = lost.at(-1)?.[1] ?? 0
  if (place === undefined)
    return { after, reportedUpTo, answer: { info: 'this place is not in the log: all that is kept comes' } }
  const missed = countIn(lost, [after, end], (from, to) => log.activitiesBetween(from, to))
  return { after, reportedUpTo, answer: missed === 0 ? {} : { missed } }
}

function beginningAt(needs: ReplayStartNeeds, since: Timestamp, end: LogIndex, wanted: Filters): BeginningAt {
  const { log, history, losses } = needs
  const inLog = lastBefore(since, end, log)
  if (inLog > log.base || log.base === 0) return { after: inLog, answer: {} }
  const selection = history.select({ ...wanted, obeysPolicies: true })
  const after = history.indexBefore(since, losses.holes)
  const reportedUpTo = losses.after(after, selection).at(-1)?.[1] ?? 0
  const gone = losses.goneUpTo(selection)
  const info = `what was said up to ${needs.platform.isoTime(unixMsOfTimestamp(gone))} is kept no longer`
  return { after, since, reportedUpTo, answer: gone >= since && gone > 0 ? { info } : {} }
}

/** Timestamps rise along the log. */
function lastBefore(timestamp: Timestamp, end: LogIndex, log: ReplayStartNeeds['log']): LogIndex {
  let [low, high] = [log.base, Math.max(log.base, end)]
  while (low < high) {
    const middle = Math.ceil((low + high) / 2)
    if (log.at(middle)!.timestamp < timestamp) low = middle
    else high = middle - 1
  }
  return low
}
