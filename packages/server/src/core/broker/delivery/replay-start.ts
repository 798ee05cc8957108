/** Resolves the start of a replay to a log index, and reports what is past retention. */
import {
  timestampAtUnixMs,
  unixMsOfTimestamp,
  type Epoch,
  type LogIndex,
  type Platform,
  type ReplayStart,
  type Timestamp,
} from '@jwp/protocol'
import type { Log } from '../../replication/log/log.js'

export interface ReplayBeginning {
  /** Replay the entries after this index, and the last N matches before it. */
  readonly after?: LogIndex
  readonly last?: number
  /** Fields for the reply. */
  readonly answer: {
    /** Messages past retention, of all topics. */
    readonly missed?: number
    /** Why the replay is incomplete. */
    readonly info?: string
  }
}

type ReadableLog = Pick<Log, 'activitiesBetween' | 'at' | 'base' | 'baseline' | 'lastOf'>

/** @param end the last index to replay */
export function beginningOf(
  from: ReplayStart,
  end: LogIndex,
  log: ReadableLog,
  platform: Pick<Platform, 'isoTime'>,
): ReplayBeginning {
  const { epoch, index } = from
  const place = epoch === undefined || index === undefined ? undefined : { epoch, index }
  const atPlace = place && beginningAfter(place, end, log)
  if ('last' in from) return { last: from.last, ...(atPlace ?? { answer: {} }) }
  if (!('time' in from)) return atPlace!
  const atTime = beginningAt(from.time, end, log, platform)
  return atPlace === undefined || atTime.after <= atPlace.after ? atTime : atPlace
}

interface BeginningAt extends ReplayBeginning {
  readonly after: LogIndex
}

function beginningAfter(
  { epoch, index }: { readonly epoch: Epoch; readonly index: LogIndex },
  end: LogIndex,
  log: ReadableLog,
): BeginningAt {
  // A truncated position maps to the end of its epoch in this log.
  const place = index === 0 ? 0 : log.lastOf(epoch, index)
  if (place === undefined)
    return {
      after: log.base,
      answer: { info: 'this place is not in the log: all that is kept comes' },
    }
  if (place >= log.base) return { after: Math.min(place, end), answer: {} }
  return { after: log.base, answer: { missed: log.activitiesBetween(place, log.base) } }
}

function beginningAt(
  unixMs: number,
  end: LogIndex,
  log: ReadableLog,
  platform: Pick<Platform, 'isoTime'>,
): BeginningAt {
  const timestamp = timestampAtUnixMs(unixMs)
  const after = lastBefore(timestamp, end, log)
  const { index, lastTimestamp } = log.baseline()
  if (after > log.base || index === 0 || lastTimestamp < timestamp) return { after, answer: {} }
  const since = platform.isoTime(unixMsOfTimestamp(lastTimestamp))
  return { after, answer: { info: `what was said up to ${since} is kept no longer` } }
}

/** Timestamps rise along the log. */
function lastBefore(timestamp: Timestamp, end: LogIndex, log: ReadableLog): LogIndex {
  let [low, high] = [log.base, Math.max(log.base, end)]
  while (low < high) {
    const middle = Math.ceil((low + high) / 2)
    if (log.at(middle)!.timestamp < timestamp) low = middle
    else high = middle - 1
  }
  return low
}
