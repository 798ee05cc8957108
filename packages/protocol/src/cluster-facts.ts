/** Cluster metadata that servers exchange outside the replicated log. */
import type { Epoch, ServerName } from './ids.js'
import { maxServerNameLength } from './limits.js'
import { count, finite, flag, list, maybe, oneOf, record, text } from './shape.js'

/** Time since a log was founded, measured on monotonic clocks. */
export interface LogAge {
  readonly ms: number
  /** False if `ms` is only a lower bound, because the log was read from disk or came from an older release. */
  readonly isExact: boolean
}

export const logAgeShape = record({ ms: finite, isExact: flag })

/** Identifies a cluster's log by its first term. Logs that begin with different terms share no history. */
export interface Origin {
  readonly term: Epoch
  /**
   * Whether the cluster is more than a freshly started server: it has accounts or ACLs, or has had a second term or a
   * second server.
   */
  readonly isEstablished: boolean
  readonly age?: LogAge | undefined
}

export const originShape = record({ term: text(352), isEstablished: flag, age: maybe(logAgeShape) })

/** The value of an option that must match on all servers. */
export interface SharedSetting {
  /** The command-line flag, such as `--access`. */
  readonly flag: string
  /** The value, in a form that is safe to log. */
  readonly value: string
  /** A digest of a value that may hold credentials. Like other secrets, it travels only on authenticated links. */
  readonly secret?: string | undefined
  /** A mismatch is a risk rather than an error. */
  readonly isAdvisory?: boolean | undefined
}

export const settingsShape = list(
  record({ flag: text(64), value: text(256), secret: maybe(text(64)), isAdvisory: maybe(flag) }),
  256,
)

const memberStates = ['present', 'lost', 'left'] as const

/** Whether a server was last known to be in the tree, to be lost, or to have shut down. */
export interface MemberState {
  readonly name: ServerName
  readonly state: (typeof memberStates)[number]
  readonly version: number
  /** Unix milliseconds, by the clock of the server that noticed. */
  readonly atMs: number
}

export const memberStatesShape = list(
  record({ name: text(maxServerNameLength), state: oneOf(memberStates), version: count, atMs: finite }),
  1_024,
)
