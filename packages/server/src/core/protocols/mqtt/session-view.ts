/** What operators see of a connected MQTT session. */
import type { LogIndex } from '@jwp/protocol'
import { mqttSubscriptionOf, type ClientView, type FilterRange } from '../../broker/common/client-view.js'
import type { Session } from './session.js'

export function viewOfSession(session: Session, applied: LogIndex, unixMs: number): ClientView {
  const { subscriptions, shares, sending, queueing, isPersistent } = session
  const position = queueing.position ?? applied
  return {
    subscriptions: [...subscriptions.all, ...shares.subscribed].map(([filter, options]) =>
      mqttSubscriptionOf(filter, options, isPersistent),
    ),
    queued:
      sending.countSendable(unixMs) +
      queueing.waitingRetained +
      sending.awaited(position + 1, sending.settledUpTo).length,
    unsent: position < applied ? unsentOf(session, Math.max(position, sending.settledUpTo), applied) : [],
    inFlight: sending.inFlight,
    window: sending.window,
    isWindowFull: sending.isWindowFull,
    isOverQuota: session.isOverQuota,
  }
}

function unsentOf(
  { subscriptions, connectedAt }: Session,
  position: LogIndex,
  applied: LogIndex,
): FilterRange[] {
  const current = Array.from(subscriptions.all, ([filter, row]) => ({ ...row, filter, until: applied }))
  return [...current, ...[...subscriptions.former.values()].flat()].flatMap(({ filter, qos, ...row }) => {
    const after = Math.max(position, row.after)
    const live = { filter, after: Math.max(after, connectedAt), upTo: row.until }
    const offline = { filter, after, upTo: Math.min(connectedAt, row.until), isReliableOnly: true }
    return qos > 0 ? [offline, live] : [live]
  })
}
