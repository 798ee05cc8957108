/** What a server reports to its operator. */
import type { PublisherId, ServerId } from '@jwp/protocol'

export interface EventClient {
  readonly username: string
  readonly clientId?: string | undefined
  readonly connection?: string | undefined
  readonly protocol?: string | undefined
  readonly address?: string | undefined
}

/** For logs, the live tree and transcripts; never per message. */
export type ServerEvent =
  | { readonly event: 'became-root'; readonly epochNumber: number }
  | { readonly event: 'became-child'; readonly parent: ServerId }
  | { readonly event: 'orphaned'; readonly parent: ServerId | undefined; readonly why: string }
  | { readonly event: 'child-joined'; readonly child: ServerId; readonly size: number }
  | { readonly event: 'child-lost'; readonly child: ServerId; readonly why: string }
  | { readonly event: 'merging'; readonly withRoot: ServerId }
  /** To a server that has fewer. Those sent on at their login are not counted. */
  | { readonly event: 'clients-moved'; readonly to: string; readonly count: number }
  | { readonly event: 'entries-cut'; readonly from: number; readonly count: number }
  /** After a partition longer than the retention: so many entries are known on our side only, and kept nowhere. */
  | { readonly event: 'history-lost'; readonly count: number; readonly publishers: number }
  /**
   * Two programs had one session on both sides of a partition, and named no holder: so many messages of one are in no
   * log.
   */
  | { readonly event: 'messages-replaced'; readonly count: number }
  | { readonly event: 'copying-history'; readonly entries: number }
  /** `missing`: ranges that no server has. */
  | { readonly event: 'history-copied'; readonly bytes: number; readonly missing: number }
  | { readonly event: 'clock-lost'; readonly info: string }
  | { readonly event: 'clock-back' }
  /** Strict mode: it has stopped serving clients. */
  | { readonly event: 'not-committing'; readonly info: string }
  | { readonly event: 'committing' }
  /** The wall clock jumped: forward if positive (the machine slept, or the clock was set), else back. */
  | { readonly event: 'calendar-jumped'; readonly byMs: number }
  /** The wall clock is this far ahead of the log's time; negative: behind it. */
  | { readonly event: 'time-differs'; readonly aheadMs: number }
  | {
      readonly event: 'parent-unreachable'
      readonly host: string
      readonly port: number
      readonly info: string
    }
  /** Servers of the run before are asked as well: the configured parent is gone, or none is configured. */
  | { readonly event: 'asking-remembered'; readonly count: number; readonly named: string | undefined }
  /**
   * The run before was in a network with so many others. No parent is configured, so this server founds its own tree.
   */
  | { readonly event: 'remembered-left-alone'; readonly count: number }
  /** It takes connections, and nothing that speaks JWP has answered on one of them for so long. */
  | {
      readonly event: 'parent-says-nothing'
      readonly host: string
      readonly port: number
      readonly forMs: number
    }
  | { readonly event: 'refused'; readonly by: string; readonly why: string }
  | { readonly event: 'late-timers'; readonly lateMs: number }
  /** No server of the tree answers for the users connected there. */
  | { readonly event: 'users-gone'; readonly server: PublisherId }
  /** A client has logged in here. The shell limits the rate of this event and the next two. */
  | ({ readonly event: 'login'; readonly device?: string } & EventClient)
  /** The root reports the clients of a lost server. */
  | ({ readonly event: 'disconnect'; readonly reason: string; readonly info: string } & EventClient)
  /** `filter` is the first of `count` in one request. */
  | ({
      readonly event: 'subscription-refused'
      readonly filter: string
      readonly count: number
      readonly reason: string
    } & EventClient)
  /** From the shell: how many more of each kind there were than it has shown. */
  | {
      readonly event: 'client-events-suppressed'
      readonly counts: Readonly<Record<string, number>>
      readonly forMs: number
    }
  /** Its line is cut, or its process hangs. */
  | { readonly event: 'client-silent'; readonly forMs: number; readonly username: string }
  | { readonly event: 'disk-failed'; readonly info: string }
  /** The disk has completed no write for this long. */
  | { readonly event: 'disk-stalled'; readonly forMs: number }
  | { readonly event: 'disk-recovered' }
  /** All servers are full, `servers` of them with ours. */
  | { readonly event: 'starting-server'; readonly servers: number }
  | { readonly event: 'server-came'; readonly newcomer: string; readonly afterMs: number }
  | { readonly event: 'start-failed'; readonly info: string }
  /** Full, and the network has as many servers as it may have. */
  | { readonly event: 'at-most-servers'; readonly servers: number }
  | { readonly event: 'idle'; readonly forMs: number; readonly clients: number }
  /** Idle for so long that it would end, but it is the last server. */
  | { readonly event: 'kept-as-last'; readonly forMs: number }
  /** An operator is about to stop this server: clients and children are sent to others. */
  | { readonly event: 'draining'; readonly children: number }
  /** A root that is being drained: its children elect the next one. */
  | { readonly event: 'stepping-down' }
  /** Without clients and children it may be stopped. */
  | { readonly event: 'drained' }
  /** The operator has changed their mind. */
  | { readonly event: 'drain-ended' }
  | { readonly event: 'leaving' }
  /** `of`: one of the topics or groups that they belong to. */
  | {
      readonly event: 'messages-lost'
      readonly kind: string
      readonly cause: string
      readonly count: number
      readonly of: string | undefined
    }
  | { readonly event: 'warning'; readonly info: string }
