/** The messages that a server will lose unless somebody acts. `jwp doctor` and the metrics report them. */
import { count, list, record, text, type Check } from './shape.js'

export const backlogLimits = ['age', 'bytes'] as const

/** The backlogs of one kind of subscriber that have reached 80% of one limit. */
export interface NearLimit {
  /** `mqtt-session`, `durable-subscription` or `group`. */
  readonly kind: string
  /** One of `backlogLimits`. */
  readonly limit: string
  /** The limit's value, in milliseconds or bytes. */
  readonly value: number
  /** For `bytes`, each topic counts once, for the subscriber of this kind that is furthest behind. */
  readonly backlogs: number
  /** The subscriber with the most messages at risk, and an upper bound of their number. */
  readonly name: string
  readonly messages: number
}

export interface BacklogStatus {
  readonly nearLimit: readonly NearLimit[]
  /** The dead letters that are still stored and have not been retried, for the groups with the most. */
  readonly deadLetters: readonly { readonly group: string; readonly count: number }[]
}

export const maxBacklogNameLength = 256
export const maxDeadLetterGroups = 20

const name = text(maxBacklogNameLength)

export const backlogStatusShape: Check<BacklogStatus> = record({
  nearLimit: list(
    record({ kind: text(64), limit: text(64), value: count, backlogs: count, name, messages: count }),
    64,
  ),
  deadLetters: list(record({ group: name, count }), maxDeadLetterGroups),
})
