/** The rows of consumer groups, and the operations in a `group` entry that change them. */
import {
  count,
  flag,
  list,
  logPositionShape,
  maxGroupMembers,
  maxSessionRules,
  maxTopicBytes,
  maybe,
  oneOf,
  publisherShape,
  record,
  sessionRuleShape,
  text,
  type Check,
  type DeadLetter,
  type LogIndex,
  type LogPosition,
  type PublisherId,
  type SessionRule,
  type Timestamp,
} from '@jwp/protocol'
import { deadReasons, maxErrorLength } from '@jwp/protocol/internal'
import { operationList } from '../common/keyed-table.js'
import { type Outcome, outcomes } from '../common/commands.js'

/**
 * Group lifetimes, shortest first: until the last MQTT session ends, briefly beyond the last member, or until deleted.
 */
export const lifetimes = ['shared', 'transient', 'durable'] as const
export type Lifetime = (typeof lifetimes)[number]

export interface GroupRow {
  readonly name: string
  readonly filter: string
  /** The longest lifetime that any member has asked for. */
  readonly lifetime: Lifetime
  /** Every job up to this index is either in a lease or finished. */
  readonly cursor: LogIndex
  /** The most attempts per job, or 0 for unlimited. */
  readonly maxAttempts: number
  readonly backoffMs: number
  readonly deadLetters: number
  readonly missed: number
  /** When a member last left. */
  readonly leftAt: Timestamp
  /** The user that created the group. Absent if an earlier release created it. */
  readonly owner?: string | undefined
  /**
   * The log range (`deadCursor`, `deadUpTo`] contains dead letters that an operator has requeued as jobs.
   */
  readonly deadCursor?: LogIndex | undefined
  readonly deadUpTo?: LogIndex | undefined
  /**
   * The number of jobs after the group's cursor whose messages the root has found on no server. Used for reports.
   */
  readonly missedAhead?: number | undefined
  /**
   * `missedAt` is the index at which `missed` last increased, `missedUpTo` an upper bound of the missed jobs' indexes,
   * and `told` the count already reported to a member. They are used only for reports, so an earlier release may drop
   * them.
   */
  readonly missedAt?: LogIndex | undefined
  readonly missedUpTo?: LogIndex | undefined
  readonly told?: number | undefined
}

export const deadFilterOf = ({ name }: Pick<GroupRow, 'name'>): string => `$dead/${name}/#`

/** Why a member has no connection: it was redirected, its server is gone, or the connection has ended. */
const absences = ['moved', 'server-lost', 'disconnected'] as const
export type Absence = (typeof absences)[number]

export interface MemberRow {
  readonly home: PublisherId
  readonly username: string
  /** The ACLs from the member's login. */
  readonly rules?: readonly SessionRule[] | undefined
  readonly capacity: number
  /**
   * Identifies the consumer across connections. Its membership with the highest generation holds the jobs.
   * An MQTT member has an id per membership, and no generation.
   */
  readonly consumer?: string | undefined
  readonly generation?: number | undefined
  /**
   * Set while the member is disconnected. It keeps its leases until it resumes or the root releases them, and gets no
   * new ones.
   */
  readonly away?: Absence | undefined
  readonly awayAt?: Timestamp | undefined
}

/** Jobs that a member holds, or that are waiting for a member. */
export interface LeaseRow {
  readonly indexes: readonly LogIndex[]
  /** The number of the running attempt, or of the next one, starting at 1. */
  readonly attempt: number
  /** The member that holds the jobs. Absent while they are unassigned. */
  readonly member?: string | undefined
  /** When the backoff before the next attempt ends. */
  readonly dueAt?: Timestamp | undefined
  /** A member was lost while it held these jobs, so one of them may crash workers. */
  readonly isSuspect?: boolean | undefined
  /** The jobs are waiting for a member that may read this topic. */
  readonly topic?: string | undefined
  /** The members' servers that no longer have these jobs' messages. */
  readonly lackedBy?: readonly PublisherId[] | undefined
  /** These jobs are requeued dead letters. Workers receive the original messages, rebuilt from the dead letters. */
  readonly isRevived?: boolean | undefined
  /** `reason` and `error` record how the last attempt ended, for the dead letters. An earlier release may drop both. */
  readonly reason?: DeadLetter['reason'] | undefined
  readonly error?: string | undefined
}

/** The root's decision for some jobs: assigned to `member`, finished with `end`, or otherwise left waiting. */
export interface Share {
  readonly indexes: readonly LogIndex[]
  readonly member?: string | undefined
  readonly topic?: string | undefined
  readonly end?: 'dead' | 'missed' | 'skipped' | undefined
}

/** Why a server could not hand a job to its member: it no longer has the message, or the ACLs forbid it. */
const obstacles = ['lacked', 'denied'] as const
export type Settlement = Outcome | (typeof obstacles)[number]

export interface Leaving {
  /** If true, the member's jobs count as failed. Otherwise they are returned without using an attempt. */
  readonly isLost: boolean
  readonly isExpired?: boolean | undefined
  /** Why the member is disconnected. Set if it can resume, in which case it keeps its jobs for a grace period. */
  readonly away?: Absence | undefined
}

/**
 * A change to one consumer group. `member` is the membership's serial number at the server that publishes the
 * operation.
 */
export type Operation = { readonly group: string } & (
  | ({
      readonly does: 'join'
      readonly member: number
      /**
       * A new group starts after this log position, so that it keeps its first jobs even if a healing partition
       * reorders them before this entry.
       */
      readonly at: LogPosition
      readonly maxAttempts?: number | undefined
      readonly backoffMs?: number | undefined
    } & Pick<GroupRow, 'filter' | 'lifetime' | 'name'> &
      Omit<MemberRow, 'away' | 'awayAt' | 'home'>)
  | { readonly does: 'resize'; readonly member: number; readonly capacity: number }
  | ({ readonly does: 'leave'; readonly member: number } & Leaving)
  | {
      readonly does: 'settle'
      readonly member: number
      readonly lease: string
      readonly outcome: Settlement
      readonly error?: string | undefined
      readonly indexes: readonly LogIndex[]
    }
  /**
   * The root assigns new jobs. Like all operations with a `term`, this is ignored in any other term, where log indexes
   * may differ.
   */
  | {
      readonly does: 'assign'
      readonly term: string
      readonly from: LogIndex
      readonly to: LogIndex
      readonly missed: number
      /** The jobs are requeued dead letters, so the operation moves `deadCursor` instead of `cursor`. */
      readonly isRevived?: boolean | undefined
      readonly shares: readonly Share[]
    }
  | {
      readonly does: 'retry'
      readonly term: string
      readonly lease: string
      readonly shares: readonly Share[]
    }
  /** The root deletes a group whose lifetime is over. */
  | { readonly does: 'expire'; readonly term: string }
  /** The root releases the jobs of a member that has not resumed in time. */
  | { readonly does: 'release'; readonly term: string; readonly key: string }
  /**
   * The root records how many jobs after the group's cursor no server has (`missedAhead`). Ignored if the cursor has
   * moved meanwhile.
   */
  | { readonly does: 'survey'; readonly term: string; readonly from: LogIndex; readonly missed: number }
  /** An operator requeues all dead letters so far. */
  | { readonly does: 'revive' }
  /**
   * Names jobs that the rejoining side of a partition has finished, as a source and intervals of a `JobSet`. It changes
   * no row.
   */
  | { readonly does: 'finished'; readonly source: string; readonly bounds: readonly number[] }
  | { readonly does: 'delete' }
)

export type OperationOf<Does extends Operation['does']> = Extract<Operation, { readonly does: Does }>

const topic = text(maxTopicBytes)
const key = text(512)
const indexes = list(count, 1_000_000)
const identity = { name: text(128), filter: topic, lifetime: oneOf(lifetimes) }
const login = {
  username: text(1_024),
  rules: maybe(list(sessionRuleShape, maxSessionRules)),
  capacity: count,
  consumer: maybe(key),
  generation: maybe(count),
}
const away = maybe(oneOf(absences))
/** The limit is doubled, because a character may take two UTF-16 code units. */
const error = maybe(text(2 * maxErrorLength))
const end = maybe(oneOf<NonNullable<Share['end']>>(['dead', 'missed', 'skipped']))
const shares = list(record({ indexes, member: maybe(key), topic: maybe(topic), end }), 1_000_000)

export const groupRowShape: Check<GroupRow> = record({
  ...identity,
  cursor: count,
  maxAttempts: count,
  backoffMs: count,
  deadLetters: count,
  missed: count,
  leftAt: count,
  owner: maybe(text(1_024)),
  deadCursor: maybe(count),
  deadUpTo: maybe(count),
  missedAhead: maybe(count),
  missedAt: maybe(count),
  missedUpTo: maybe(count),
  told: maybe(count),
})
export const memberRowShape: Check<MemberRow> = record({
  ...login,
  home: publisherShape,
  away,
  awayAt: maybe(count),
})
export const leaseRowShape: Check<LeaseRow> = record({
  indexes,
  attempt: count,
  member: maybe(key),
  dueAt: maybe(count),
  isSuspect: maybe(flag),
  lackedBy: maybe(list(publisherShape, maxGroupMembers)),
  topic: maybe(topic),
  isRevived: maybe(flag),
  reason: maybe(oneOf(deadReasons)),
  error,
})

const fieldsOf: Readonly<Record<Operation['does'], Check<object>>> = {
  join: record({
    ...identity,
    ...login,
    member: count,
    at: logPositionShape,
    maxAttempts: maybe(count),
    backoffMs: maybe(count),
  }),
  resize: record({ member: count, capacity: count }),
  leave: record({ member: count, isLost: flag, isExpired: maybe(flag), away }),
  settle: record({ member: count, lease: key, outcome: oneOf([...outcomes, ...obstacles]), error, indexes }),
  assign: record({ term: key, from: count, to: count, missed: count, isRevived: maybe(flag), shares }),
  retry: record({ term: key, lease: key, shares }),
  expire: record({ term: key }),
  release: record({ term: key, key }),
  survey: record({ term: key, from: count, missed: count }),
  revive: record({}),
  finished: record({ source: text(4_096), bounds: indexes }),
  delete: record({}),
}

export const operationsShape = operationList<Operation>(record({ group: text(32) }), fieldsOf)
