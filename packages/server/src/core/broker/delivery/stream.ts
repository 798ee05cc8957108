/** One way through the log: clients that stand at the same place of it and get the same kind of lines. */
import type { ClientId, LogIndex, PublisherId } from '@jwp/protocol'
import { DeliveryTimes } from './delivery-times.js'
import type { Owed } from './owed-section.js'

/** Plain clients get finished lines; those with `resume` get each line with its log position. */
export type StreamFormat = 'plain' | 'positioned'

/** Clients without the feature `topics` take broadcasts; others also their topics, or these alone. */
export type Taken = 'broadcasts' | 'topics' | 'both'

/** What a client begins with. */
export interface Subscription {
  readonly format: StreamFormat
  /** Default: broadcasts. */
  readonly taken?: Taken
  /** PRESENCE is sent for changes after this position; undefined: it is not sent. */
  readonly presenceAfter?: LogIndex | undefined
  /** Delivery begins after this place… */
  readonly after: LogIndex
  /** …and leaves these out: from after the one index to the other. */
  readonly skippedRanges?: readonly (readonly [from: LogIndex, to: LogIndex])[]
  /** Of a device with durable filters, instead of skipped ranges: what it gets of the log before its login. */
  readonly owed?: Owed | undefined
}

export interface Stream {
  readonly format: StreamFormat
  readonly taken: Taken
  /** These clients have windows. They share no stream with others, which so cost no counting. */
  readonly isWindowed: boolean
  /** Something was passed over, so these clients are told by then where they are; undefined: they know. */
  tellPlaceMs: number | undefined
  /**
   * PRESENCE is sent for changes after this position, at which the whole list was sent; undefined: it is not sent.
   */
  presenceAfter: LogIndex | undefined
  /** Presence sent to these clients may be stale; send the list again. */
  isListDue: boolean
  /** Everything up to here was delivered. */
  cursor: LogIndex
  /** Where the cursor was before the last write: if the socket was full, that is still in it. */
  before: LogIndex
  /** The furthest that the cursor has been: the log may have been cut since. */
  furthest: LogIndex
  /** Ranges that are not delivered: from after the one index to the other, rising. */
  skippedRanges: readonly (readonly [from: LogIndex, to: LogIndex])[]
  /** Until the cursor is there, its only client is a device that gets this; undefined: it takes what it chooses. */
  owed: Owed | undefined
  /**
   * Delivered before the log was cut under these clients, by publisher's highest n: skipped when it comes again
   * elsewhere in the log. Clients with `resume` do this themselves.
   */
  had: ReadonlyMap<PublisherId, number> | undefined
  readonly clients: Set<ClientId>
  blocked: boolean
  /** Its only client gets something else first. */
  isHeld: boolean
  /** When what was written. */
  readonly times: DeliveryTimes
}

export function streamOf(
  client: ClientId,
  { format, taken = 'broadcasts', presenceAfter, after, skippedRanges = [], owed }: Subscription,
  isWindowed: boolean,
): Stream {
  return {
    ...{ format, taken, isWindowed, presenceAfter, skippedRanges, owed },
    tellPlaceMs: undefined,
    isListDue: false,
    cursor: after,
    before: after,
    furthest: after,
    had: undefined,
    clients: new Set([client]),
    blocked: false,
    isHeld: false,
    times: new DeliveryTimes(after),
  }
}
