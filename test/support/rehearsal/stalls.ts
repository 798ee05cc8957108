/** Finds the times in which the rehearsal's cluster committed nothing, although clients were waiting. */
import { overlap, type Finding, type Span } from './findings.js'
import { longestStallMs } from './limits.js'
import type { Reach } from './reach.js'
import type { Timelines } from './timelines.js'

interface Probe {
  readonly sentMs: number
  /** When a client first knew that the message was committed. */
  readonly committedMs: number
  /** When its connection ended, or its publisher gave it up. */
  readonly cutMs: number
}

const lengthOf = ({ fromMs, toMs }: Span): number => toMs - fromMs

/** The messages that were sent on connections with no fault on their path, in the order of sending. */
function probesOf({ streams }: Timelines, reaches: readonly Reach[]): Probe[] {
  const probes: Probe[] = []
  for (const message of [...streams.values()].flat()) {
    const { publisher, sentMs, acknowledgedMs = Infinity, deliveredMs = Infinity } = message
    const connection = publisher.connectionAt(sentMs)
    if (connection === undefined || message.isAssumed) continue
    const isExposed = (reach: Reach): boolean =>
      reach.fault.strikes !== 'all servers' && reach.isAround(sentMs) && reach.strikes(connection)
    if (reaches.some(isExposed)) continue
    const cutMs = Math.min(connection.toMs, message.abandonedMs ?? Infinity)
    probes.push({ sentMs, committedMs: Math.min(acknowledgedMs, deliveredMs), cutMs })
  }
  return probes.sort((a, b) => a.sentMs - b.sentMs)
}

/**
 * A stall lasts from the sending of a message until that message or any later one is known to be committed, so one slow
 * client does not cause one. A stall that never ends leaves stranded clients instead.
 */
export function stallsOf(timelines: Timelines, reaches: readonly Reach[]): Span[] {
  const stalls: Span[] = []
  let resumedMs = Infinity
  for (const { sentMs, committedMs, cutMs } of probesOf(timelines, reaches).reverse()) {
    resumedMs = Math.min(resumedMs, committedMs)
    const stall = { fromMs: sentMs, toMs: Math.min(resumedMs, cutMs) }
    if (stall.toMs === Infinity) continue
    const later = stalls.at(-1)
    if (later === undefined || stall.toMs <= later.fromMs) stalls.push(stall)
    else if (lengthOf(stall) > lengthOf(later)) stalls[stalls.length - 1] = stall
  }
  return stalls.reverse()
}

export function* longStalls(stalls: readonly Span[]): Generator<Finding> {
  for (const stall of stalls)
    if (lengthOf(stall) > longestStallMs.server)
      yield { ...stall, kind: 'stalled', text: `nothing was committed for ${lengthOf(stall)} ms` }
}

/** The longest stall from the start of a fault until the cluster has recovered from it. */
export const longestStallDuring = (stalls: readonly Span[], { aftermath }: Reach): number =>
  stalls.reduce(
    (longest, each) => (overlap(each, aftermath) ? Math.max(longest, lengthOf(each)) : longest),
    0,
  )
