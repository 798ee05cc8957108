/**
 * How much a device may get again when it returns (docs/reference/guarantees.md, "Users who return"): what the network
 * did not know yet that it had received.
 */
import { overlap, type Span } from '../span.js'

/** `@jwp/client` confirms what was handled every half a second, and servers say so in the log once a second. */
const confirmedWithinMs = 500
const loggedWithinMs = 1_000
/** Time on the way, on a machine that has other things to do. */
const slackMs = 500

export interface Absence {
  readonly leftMs: number
  readonly backMs: number
  /** It was gone at once, without a farewell. */
  readonly isAbrupt: boolean
}

/** What came at this moment or later may come again; Infinity: nothing may. `troubles`: when faults struck. */
export function mayRepeatFrom({ leftMs, backMs, isAbrupt }: Absence, troubles: readonly Span[]): number {
  // What a dead server knew of its clients is gone, and so is what a cut-off part of the network wrote.
  const lateMs = confirmedWithinMs + loggedWithinMs + slackMs
  const felt = troubles.filter((trouble) => overlap(trouble, { fromMs: leftMs - lateMs, toMs: backMs }))
  if (felt.length > 0) return Math.min(leftMs, ...felt.map(({ fromMs }) => fromMs)) - lateMs
  return isAbrupt ? leftMs - confirmedWithinMs - slackMs : Infinity
}
