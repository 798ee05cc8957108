/**
 * Computes which messages may be redelivered to a returning device (docs/reference/guarantees.md, "Clients that restart"):
 * those whose confirmation had not reached the log.
 */
import { overlap, type Span } from '../../span.js'

/** `@jwp/client` confirms handled messages every 500 ms, and servers log the confirmations once a second. */
const confirmedWithinMs = 500
const loggedWithinMs = 1_000
/** Allowance for transit time on a busy machine. */
const slackMs = 500

export interface Absence {
  readonly leftMs: number
  readonly backMs: number
  /** Whether the device disconnected without closing gracefully. */
  readonly isAbrupt: boolean
}

/**
 * Returns the time from which received messages may be redelivered, or Infinity if none may.
 * @param faultSpans the periods during which faults were active
 */
export function mayRepeatFrom({ leftMs, backMs, isAbrupt }: Absence, faultSpans: readonly Span[]): number {
  // A fault can lose the device's latest confirmations: their server may die before logging them, or they may reach
  // only one side of a partition. So messages received up to `lateMs` earlier may be redelivered.
  const lateMs = confirmedWithinMs + loggedWithinMs + slackMs
  const felt = faultSpans.filter((span) => overlap(span, { fromMs: leftMs - lateMs, toMs: backMs }))
  if (felt.length > 0) return Math.min(leftMs, ...felt.map(({ fromMs }) => fromMs)) - lateMs
  return isAbrupt ? leftMs - confirmedWithinMs - slackMs : Infinity
}
