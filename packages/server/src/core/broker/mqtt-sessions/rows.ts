/** The rows of persistent sessions, and the operations in a `session` entry that change them. */
import {
  count,
  flag,
  list,
  logPositionShape,
  maxFinishedLineBytes,
  maxTopicBytes,
  maybe,
  oneOf,
  publisherShape,
  record,
  text,
  type Check,
  type LogIndex,
  type LogPosition,
  type PublisherId,
  type Timestamp,
} from '@jwp/protocol'
import { operationList } from '../common/keyed-table.js'

export interface SessionRow {
  readonly username: string
  /** For operators; truncated if long. */
  readonly clientId: string
  /** Identifies the latest connection. The highest stamp holds the session. */
  readonly stamp: number
  readonly home: PublisherId
  /** The stamp of the connection that began the session. */
  readonly createdBy: number
  /** How long it outlives a connection. */
  readonly expiryMs: number
  /** Absent while connected. */
  readonly endedAt?: Timestamp | undefined
  /** With `endedAt`: why the connection has ended, for operators. Older servers ignore it. */
  readonly reason?: string | undefined
  /** The previous connection, until it has logged its final progress or its successor has logged any. */
  readonly previous?: number | undefined
  /** Receipts before this timestamp may also be on their way from a dead server. */
  readonly resendsUntil?: Timestamp | undefined
}

export interface SubscriptionOptions {
  readonly qos: number
  /** Leave out the session's own messages. */
  readonly noLocal?: boolean | undefined
  readonly retainAsPublished?: boolean | undefined
  readonly identifier?: number | undefined
}

/** A consumer group keeps the messages of such a subscription, not the session. */
export const isShared = (filter: string): boolean => filter.startsWith('$share/')

/** A filter that waits for the messages after its cursor: for all, for those above QoS 0, or for these that are in flight. */
export type PendingFilter = readonly [
  filter: string,
  cursor: LogIndex,
  wants: 'all' | 'reliable' | readonly LogIndex[],
]

export interface SubscriptionRow extends SubscriptionOptions {
  /** It matches messages after this index. */
  readonly after: LogIndex
}

export const isSameRow = (a: SubscriptionRow | undefined, b: SubscriptionRow): boolean =>
  a?.after === b.after &&
  a.qos === b.qos &&
  a.identifier === b.identifier &&
  a.noLocal === b.noLocal &&
  a.retainAsPublished === b.retainAsPublished

/** A subscription that was replaced or ended before its messages had been delivered. Feature level 5. */
export interface FormerRow extends SubscriptionRow {
  readonly filter: string
  /** It matches messages up to this index. */
  readonly until: LogIndex
}

export const formerName = ({ until, filter }: FormerRow): string => `${until}/${filter}`

/** A message that has a packet id. */
export interface Assignment {
  /** 0: a retained message that has not been sent yet. Feature level 5. */
  readonly id: number
  readonly index: LogIndex
  /** `received`: the client has it, and only the id remains to be released. */
  readonly state: 'qos-1' | 'qos-2' | 'received'
  /**
   * The topic of a retained message. With id 0 it may be a wildcard filter, which stands for all its retained messages
   * from `index` up to `after`. Servers of feature level 5 store that, but send nothing for it.
   */
  readonly retained?: string | undefined
  /** Of the subscription that has brought a retained message. Feature level 5. */
  readonly identifier?: number | undefined
  /** With id 0: it follows the stream up to this index. */
  readonly after?: LogIndex | undefined
}

/** Delivery to a session: a mark, and the exceptions beyond it. */
export interface ProgressRow {
  /** Everything up to here is acknowledged. */
  readonly mark: LogIndex
  /** From feature level 6, it may omit those up to `sentUpTo`. */
  readonly acknowledged: readonly LogIndex[]
  readonly assigned: readonly Assignment[]
  /** Of the messages up to here, the session waits only for those in `assigned`. Feature level 5. */
  readonly sentUpTo?: LogIndex | undefined
  /** It is connected, and the watermark of its server counts as its mark if that is higher. Feature level 6. */
  readonly follows?: boolean | undefined
}

/** The messages up to `sentUpTo` that must be read again, in order. */
export const singledOut = ({ mark, assigned, sentUpTo = 0 }: ProgressRow): LogIndex[] =>
  assigned
    .filter(({ state, retained }) => state !== 'received' && retained === undefined)
    .flatMap(({ index }) => (index > mark && index <= sentUpTo ? [index] : []))
    .sort((a, b) => a - b)

/** A test whether all messages of a former subscription are acknowledged, although an earlier message may not be. */
export function deliveredTest(progress: ProgressRow): (row: FormerRow) => boolean {
  const upTo = Math.max(progress.mark, progress.sentUpTo ?? 0)
  const open = singledOut(progress)
  return ({ after, until }) => until <= upTo && !open.some((index) => after < index && index <= until)
}

/** A packet id under which a message was received. */
export interface ReceiptRow {
  readonly hash: number
  readonly stamp: number
}

export interface WillRow {
  readonly topic: string
  /** The stored message, as text. */
  readonly body: string
  readonly retain?: 'keep' | 'clear' | undefined
  readonly delayMs: number
  /** Absent while its connection lives. */
  readonly dueAt?: Timestamp | undefined
  /** For the ACL check when it is published. Absent: an older server has logged it. */
  readonly author?: WillAuthor | undefined
}

export interface WillAuthor {
  readonly username: string
  readonly clientId: string
  /** The rules of its login allow the will, so it needs no allow rule of the cluster. */
  readonly hasOwnRule: boolean
}

/** Each names a session, and the connection that it comes from or is about. */
export type Operation = { readonly key: string; readonly stamp: number } & (
  | ({
      readonly does: 'connect'
      readonly isClean: boolean
      readonly will?: WillRow | undefined
      /** The root has ended this connection, but it lives. Feature level 5. */
      readonly isAgain?: boolean | undefined
      /** The records of resent messages are younger than log time may say. Feature level 5. */
      readonly keepsResends?: boolean | undefined
    } & Pick<SessionRow, 'clientId' | 'expiryMs' | 'username'>)
  | ({
      readonly does: 'subscribe'
      readonly filter: string
      readonly at: LogPosition
    } & SubscriptionOptions & {
        /** The subscription that it replaces still applies up to `at`. Feature level 5. */
        readonly keepsFormer?: boolean | undefined
      })
  /** With `at`, the subscription still applies up to there. Feature level 5. */
  | { readonly does: 'unsubscribe'; readonly filter: string; readonly at?: LogPosition | undefined }
  | { readonly does: 'release'; readonly id: number }
  /** Its indexes are those of the log that ends at `at`. */
  | ({
      readonly does: 'progress'
      readonly at: LogPosition
      /** Deletes the former subscriptions that pass `deliveredTest`. Feature level 6. */
      readonly dropsFormer?: boolean | undefined
    } & ProgressRow)
  | {
      readonly does: 'end'
      readonly expiryMs: number
      readonly keepsWill: boolean
      readonly reason?: string | undefined
    }
  /** From the root: its server is gone. Void in any other term, since a server that is partitioned thinks so of all. */
  | { readonly does: 'lose'; readonly term: string }
  | { readonly does: 'expire' }
  /** The publishing server was declared gone, but lives. `key` is empty. */
  | { readonly does: 'alive' }
  /** The mark of the sessions that follow the publishing server. `key` is empty. Feature level 6. */
  | { readonly does: 'watermark'; readonly mark: LogIndex; readonly at: LogPosition }
)

export type OperationOf<Does extends Operation['does']> = Extract<Operation, { readonly does: Does }>

const maxExceptions = 65_536
const topic = text(maxTopicBytes)
const identity = { username: text(1_024), clientId: text(256), expiryMs: count }
const options = { qos: count, noLocal: maybe(flag), retainAsPublished: maybe(flag), identifier: maybe(count) }
const assignment = record({
  id: count,
  index: count,
  state: oneOf<Assignment['state']>(['qos-1', 'qos-2', 'received']),
  retained: maybe(topic),
  identifier: maybe(count),
  after: maybe(count),
})
const progress = {
  mark: count,
  acknowledged: list(count, maxExceptions),
  assigned: list(assignment, maxExceptions),
  sentUpTo: maybe(count),
  follows: maybe(flag),
}

export const sessionRowShape: Check<SessionRow> = record({
  ...identity,
  stamp: count,
  home: publisherShape,
  createdBy: count,
  endedAt: maybe(count),
  reason: maybe(text(32)),
  previous: maybe(count),
  resendsUntil: maybe(count),
})
export const subscriptionRowShape: Check<SubscriptionRow> = record({ ...options, after: count })
export const formerRowShape: Check<FormerRow> = record({
  ...options,
  after: count,
  filter: topic,
  until: count,
})
export const progressRowShape: Check<ProgressRow> = record(progress)
export const receiptRowShape: Check<ReceiptRow> = record({ hash: count, stamp: count })
export const willRowShape: Check<WillRow> = record({
  topic,
  body: text(maxFinishedLineBytes),
  retain: maybe(oneOf<'keep' | 'clear'>(['keep', 'clear'])),
  delayMs: count,
  dueAt: maybe(count),
  author: maybe(record({ username: text(1_024), clientId: text(1_024), hasOwnRule: flag })),
})

const fieldsOf: Readonly<Record<Operation['does'], Check<object>>> = {
  connect: record({
    ...identity,
    isClean: flag,
    isAgain: maybe(flag),
    keepsResends: maybe(flag),
    will: maybe(willRowShape),
  }),
  subscribe: record({ ...options, filter: topic, at: logPositionShape, keepsFormer: maybe(flag) }),
  unsubscribe: record({ filter: topic, at: maybe(logPositionShape) }),
  release: record({ id: count }),
  progress: record({ ...progress, at: logPositionShape, dropsFormer: maybe(flag) }),
  end: record({ expiryMs: count, keepsWill: flag, reason: maybe(text(32)) }),
  lose: record({ term: text(352) }),
  expire: record({}),
  alive: record({}),
  watermark: record({ mark: count, at: logPositionShape }),
}

export const operationsShape = operationList<Operation>(record({ key: text(64), stamp: count }), fieldsOf)
