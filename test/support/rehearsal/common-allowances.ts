/** The allowances of both modes for messages and waits. */
import { allowance, faultAllowance, type Allowance } from './allowance.js'
import type { Span, Wait } from './findings.js'
import { inFlightMs, longestWaitMs, noticeMs } from './limits.js'
import { lifeOf, type Reach } from './reach.js'
import type { Message, Notice, Receipt } from './timelines.js'

/** How often the publisher had to send the message again at QoS 1. */
function resendsOf(message: Message): number {
  const { fromMs, toMs } = lifeOf(message)
  const ended = message.publisher.connections.filter(
    (each) => each.toMs >= fromMs && each.toMs <= toMs && each.toMs < Infinity,
  )
  return message.mayRepeat ? ended.length : 0
}

/** Whether the connection that brought a job has ended before it could confirm the job, which then came `again`. */
function diedWithConnection(copy: Receipt, again: Receipt, reaches: readonly Reach[]): boolean {
  const { connection, reader, atMs } = copy
  if (reader.reading!.group === undefined || connection === undefined) return false
  if (connection.workedMs > atMs + inFlightMs) return false
  // The client of a failed server learns of the end late, and may read a copy even after its replacement.
  if (reaches.some((reach) => reach.severs(connection) && atMs >= reach.fault.fromMs - inFlightMs))
    return true
  return copy !== again && connection.toMs <= Math.min(again.atMs + noticeMs, atMs + longestWaitMs.healthy)
}

/** The time without a connection that ended just before the notice, if that exceeded the retention. */
function longAbsenceBefore({ saw, reader, atMs }: Notice, retentionMs: number): Span | undefined {
  // An MQTT session's limit is a day, which no run reaches.
  if (saw !== 'gap') return undefined
  const { connections } = reader.carrier
  const k = connections.findLastIndex(({ fromMs }) => fromMs <= atMs + inFlightMs)
  const absence = { fromMs: connections[k - 1]?.toMs ?? Infinity, toMs: connections[k]?.fromMs ?? 0 }
  return absence.toMs - absence.fromMs > retentionMs && atMs <= absence.toMs + longestWaitMs.healthy
    ? absence
    : undefined
}

/** Whether what was published in this span has expired in the absence that the notice reports. */
function hasExpired({ fromMs, toMs }: Span, notice: Notice, retentionMs: number): boolean {
  const absence = longAbsenceBefore(notice, retentionMs)
  return absence !== undefined && toMs >= absence.fromMs - noticeMs && fromMs <= notice.atMs - retentionMs
}

/** Socket.IO acknowledges nothing, so its deliveries also include the wait of the server that publishes. */
function isInterrupted(wait: Wait, reach: Reach): boolean {
  const { clients, message } = wait
  const publishers =
    message !== undefined && clients[0]!.reading?.via !== undefined ? [message.publisher] : []
  return [...clients, ...publishers].some((client) => reach.interrupts(client, wait))
}

export const commonAllowances: readonly Allowance[] = [
  allowance(
    ['repeated'],
    "QoS 1, and its publisher's connection ended before the acknowledgement",
    ({ copies }) => copies.length - 1 <= resendsOf(copies[0]!.message),
  ),
  allowance(['repeated'], "a job, and its member's connection has ended", ({ copies }, { reaches }) => {
    const unconfirmed = copies.filter((copy) => diedWithConnection(copy, copies.at(-1)!, reaches))
    return copies.length - 1 <= resendsOf(copies[0]!.message) + unconfirmed.length
  }),
  allowance(
    ['gap'],
    'away for longer than the retention',
    ({ notice }, { retentionMs }) => longAbsenceBefore(notice, retentionMs) !== undefined,
  ),
  allowance(['lost'], 'away for longer than the retention', (lost, { retentionMs }) =>
    lost.readers[0]!.notices.some((notice) => hasExpired(lost, notice, retentionMs)),
  ),
  allowance(
    ['missing will'],
    'its watcher was away for longer than the retention',
    ({ watchers, toMs }, { retentionMs }) =>
      watchers.some(({ notices }) =>
        notices.some((notice) => hasExpired({ fromMs: toMs, toMs }, notice, retentionMs)),
      ),
  ),
  faultAllowance(
    ['stale retained value'],
    'its server could not catch up with the cluster',
    ({ connection, message }, reach) =>
      (reach.isOfOneServer || reach.fault.strikes === 'all servers') &&
      reach.isAround(connection.fromMs) &&
      message.acknowledgedMs! >= reach.fault.fromMs - inFlightMs &&
      (reach.strikes(connection) || connection.fromMs <= reach.fault.fromMs + reach.stallBoundMs),
  ),
  faultAllowance(
    ['delayed'],
    'at most 30 s, at a server that has failed',
    (wait, reach) =>
      !reach.isOutage && wait.toMs - wait.fromMs <= longestWaitMs.failed && isInterrupted(wait, reach),
  ),
  faultAllowance(
    ['delayed'],
    'until 30 s after an outage of its balancer or of all servers',
    (wait, reach) =>
      reach.isOutage && wait.toMs <= reach.fault.toMs + longestWaitMs.failed && isInterrupted(wait, reach),
  ),
]
