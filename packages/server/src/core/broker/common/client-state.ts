/** One client's connection, as the core sees it. */
import type {
  AckLevel,
  ClientId,
  Feature,
  LogIndex,
  PublisherId,
  SessionId,
  SessionRule,
  SessionToken,
} from '@jwp/protocol'
import type { ClientProtocol, RefusedSubscription } from '@jwp/protocol/internal'
import type { StoredMessage } from './message-codec.js'

export interface Member {
  readonly username: string
  /**
   * The password as the client gave it, for comparison with credentials repeated in messages. Undefined for anonymous.
   */
  readonly secret: string | undefined
  /**
   * The account's password verifier at login. It no longer matches if another account won the name when a partition
   * healed.
   */
  readonly verifier: string | undefined
  /** The account id (`accountOf`), which distinguishes successive owners of a name. Absent for anonymous. */
  readonly account?: string | undefined
  /** The user's device, if named. */
  readonly device?: string
  /** The MQTT client id, or else the device. */
  readonly clientId?: string
  /** ACLs from the login, in addition to the cluster's. */
  readonly rules?: readonly SessionRule[]
  /** When the login expires; absent: never. */
  readonly untilMs?: number
  /** The credentials expire this long before `untilMs`. */
  readonly graceMs?: number
}

/** The hash of a login ticket, as stored in the log. */
export type TicketRow = readonly [username: string, hash: string]

/** The certificate that a client has presented, as the shell has verified it. */
export type ClientCertificate =
  /** `validMs`: the time until it expires, from the start of the connection. */
  | { readonly name: string; readonly validMs: number }
  /** `isForLogin` is false for a server's certificate, and without `--client-ca`. */
  | { readonly flaw: string; readonly isForLogin: boolean }

/** The numbered session of a client that numbers its messages or confirms delivery. */
export interface NumberedSession {
  readonly token: SessionToken
  /** The public session id. */
  readonly id: SessionId
  /**
   * The publisher id that the session's sequence numbers belong to. If the client sends an instance id (`holder`), each
   * instance gets its own.
   */
  readonly publisher: PublisherId
  readonly ackLevel: AckLevel
  /** Identifies the session's holder: the client instance if the client names one, otherwise this connection. */
  readonly mark: string
  /**
   * The Lamport timestamp at which the session was resumed here, or 0 if it started here. The latest resumption owns
   * the session.
   */
  readonly stamp: number
  /**
   * The index of the log entry that announces that the session has resumed on this server. Undefined while that entry
   * is pending, and 0 if none is needed because no other client competes for the session.
   */
  toldAt: LogIndex | undefined
  /** Highest id received without a gap. */
  receivedUpTo: number
  /** Out-of-order messages, buffered until the gap is filled. */
  readonly early: Map<number, StoredMessage>
  earlyBytes: number
}

/** What the shell knows of a new connection. */
export interface ClientOpening {
  readonly client: ClientId
  readonly remoteHost?: string
  /** The client is on another machine, or behind a proxy. Default: false. */
  readonly isRemote?: boolean
  /** Default: `json`. */
  readonly protocol?: ClientProtocol
  /** The key for per-address limits; undefined: no such limits. */
  readonly addressGroup?: string
  /**
   * The client's address is shared by many users, so logins are limited only per user name, not per address. Default:
   * false.
   */
  readonly isTrusted?: boolean
  /** The local address that the client connected to, if known. */
  readonly reachedAt?: string
  readonly certificate?: ClientCertificate | undefined
  /** The heap used by the connection's HTTP headers. */
  readonly heldBytes?: number | undefined
  /** 128 random bits in hex, for a new session. */
  readonly freshToken: SessionToken
}

/** The properties that an adapter declares for a connection. Others are negotiated at login, as `features`. */
export interface Capabilities {
  /** False if the client only publishes. Its user then does not count as present. */
  readonly receivesMessages: boolean
  /** If false, the client is never moved for load balancing. */
  readonly followsRedirects: boolean
}

/** A client's features before login. An adapter turns on those that its client supports. */
export const noFeatures = {
  /**
   * The client has negotiated JWP's protocol extensions. It answers pings, and if it is redirected at login, it gets no
   * `logged-in` first. `logged-in` echoes the features in `names`.
   */
  isNegotiated: false,
  names: [] as readonly Feature[],
  /** The client's messages have sequence numbers, which are acknowledged. */
  numbersMessages: false,
  /** Acknowledgements include log positions. */
  wantsPositions: false,
  /** A rejected message does not close the connection. */
  acceptsRefusals: false,
  /** The client reads log positions, confirms them, and resumes from them. */
  confirmsDelivery: false,
  /** The client confirms each durable subscription separately. */
  tracksCursors: false,
  /** Even without `confirmsDelivery`, the client is notified of gaps rather than disconnected. */
  acceptsGaps: false,
  usesTopics: false,
  readsHistory: false,
  /** The client reads retained messages, and is notified when one is removed other than by a publish. */
  readsRetained: false,
  joinsGroups: false,
  joinsRooms: false,
  wantsPresence: false,
  wantsServers: false,
  wantsTickets: false,
  /** The client is told that a long message of its own is still arriving, and the heartbeat timeout. */
  wantsProgress: false,
  /** The client dials only the addresses that it was given, so it is not moved for load balancing. */
  isPinned: false,
  renewsLogin: false,
  /** After logging out, the client waits for confirmation that its offset is committed. */
  awaitsLogout: false,
  /** If the user name is not registered, the client is logged in as `anonymous`. */
  fallsBackToAnonymous: false,
}
export type ClientFeatures = Readonly<typeof noFeatures>

export interface ClientState {
  readonly id: ClientId
  readonly freshToken: SessionToken
  readonly capabilities: Capabilities
  readonly protocol?: ClientProtocol | undefined
  readonly remoteHost?: string | undefined
  /** The client is on another machine, or behind a proxy. */
  readonly isRemote?: boolean | undefined
  /** The key for per-address limits, or undefined if the client is exempt. */
  readonly addressGroup: string | undefined
  /** The address is shared by many users, so failed logins are limited only per user name. */
  readonly isTrusted?: boolean
  /** The local address that a remote client connected to; undefined: a loopback client. */
  readonly reachedAt: string | undefined
  readonly certificate?: ClientCertificate | undefined
  /** The heap retained from the request that opened the connection. */
  heldBytes?: number | undefined
  /** Time of the last input, or of resuming reads. */
  heardMs: number
  /** A ping has been sent since `heardMs`. */
  isAsked: boolean
  readonly openedMs: number
  member: Member | undefined
  /** The user that has registered on this connection but has not logged in yet. */
  registered: Member | undefined
  /** The user's identity with the new password, while a password change waits to be committed. */
  renewed?: Member | undefined
  /** The login ticket that the client would present to another server. */
  ticket?: TicketRow | undefined
  features: ClientFeatures
  session: NumberedSession | undefined
  /** The persistent session that this connection owns. */
  holds?: { readonly clientId: string; readonly stamp: number } | undefined
  /** The abbreviated client id that operators see, if it differs from the real one. */
  shownId?: string | undefined
  /** The client's most recently refused subscriptions, shown to operators. */
  refusedFilters?: readonly RefusedSubscription[] | undefined
  /** The client has half-closed the connection. */
  hasEnded: boolean
}

/** A plain client cannot resend its messages elsewhere, or resume there. */
export const isPlain = ({ protocol = 'json' }: ClientState, features: ClientFeatures): boolean =>
  protocol === 'json' && !features.numbersMessages && !features.confirmsDelivery
