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
  /** As the client gave it, to compare with what a message repeats; undefined for anonymous. */
  readonly secret: string | undefined
  /** The account's verifier at login. A different one means that the name was lost in a merge. */
  readonly verifier: string | undefined
  /** Which account of this name it is (`accountOf`); absent for anonymous. */
  readonly account?: string | undefined
  /** The user's device, if named. */
  readonly device?: string
  /** The MQTT client id, or else the device. */
  readonly clientId?: string
  /** ACLs from the login, in addition to the cluster's. */
  readonly rules?: readonly SessionRule[]
  /** When the login expires; absent: never. */
  readonly untilMs?: number
  /** Its credentials expire this long before `untilMs`. */
  readonly graceMs?: number
}

/** The hash of a ticket, as the log carries it. */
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
  /** Whether the client names its holder: then the numbers belong to that holder. */
  readonly publisher: PublisherId
  readonly ackLevel: AckLevel
  /** The mark of the holder that the client names; else of this connection alone. */
  readonly mark: string
  /** The stamp of its resumption here; 0: it started here. */
  readonly stamp: number
  /** The log index that records this; 0: none, which suffices without a competing holder; undefined: pending. */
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
  /** Default: `json`. */
  readonly protocol?: ClientProtocol
  /** The key for per-address limits; undefined: no such limits. */
  readonly addressGroup?: string
  /** A shared address, subject only to per-name login limits. Default: false. */
  readonly isTrusted?: boolean
  /** The local address that the client connected to, if known. */
  readonly reachedAt?: string
  readonly certificate?: ClientCertificate | undefined
  /** The heap that its HTTP headers take. */
  readonly heldBytes?: number | undefined
  /** 128 random bits in hex, for a new session. */
  readonly freshToken: SessionToken
}

/** What an adapter declares of a connection. The rest is negotiated at login, as `features`. */
export interface Capabilities {
  /** False: it only publishes, and its user does not count as present. */
  readonly receivesMessages: boolean
  /** False: it is never moved for balance. */
  readonly followsRedirects: boolean
}

/** What a client has until its login. An adapter turns on the features that its client supports. */
export const noFeatures = {
  /** It answers pings, and expects `redirected` instead of `logged-in`, which repeats the adapter's `names`. */
  isNegotiated: false,
  names: [] as readonly Feature[],
  /** Its messages have sequence numbers, which are acknowledged. */
  numbersMessages: false,
  /** Acknowledgements include log positions. */
  wantsPositions: false,
  /** A rejected message does not close the connection. */
  acceptsRefusals: false,
  /** It reads log positions, confirms them, and resumes from them. */
  confirmsDelivery: false,
  /** It confirms each durable subscription separately. */
  tracksCursors: false,
  /** It is told of gaps without `confirmsDelivery`, rather than disconnected. */
  acceptsGaps: false,
  usesTopics: false,
  readsHistory: false,
  /** It reads retained messages, and is told when one is removed without a message. */
  readsRetained: false,
  joinsGroups: false,
  joinsRooms: false,
  wantsPresence: false,
  wantsServers: false,
  wantsTickets: false,
  renewsLogin: false,
  /** After its logout it waits to be told that its offset is committed. */
  awaitsLogout: false,
  /** If its user name is not registered, it is `anonymous`. */
  fallsBackToAnonymous: false,
}
export type ClientFeatures = Readonly<typeof noFeatures>

export interface ClientState {
  readonly id: ClientId
  readonly freshToken: SessionToken
  readonly capabilities: Capabilities
  readonly protocol?: ClientProtocol | undefined
  readonly remoteHost?: string | undefined
  /** The address that limits count it by; undefined: it is not counted. */
  readonly addressGroup: string | undefined
  /** The address is shared: failures are counted per username. */
  readonly isTrusted?: boolean
  /** The local address that a remote client connected to; undefined: a loopback client. */
  readonly reachedAt: string | undefined
  readonly certificate?: ClientCertificate | undefined
  /** The heap that its protocol keeps of the request that opened it. */
  heldBytes?: number | undefined
  /** Time of the last input, or of resuming reads. */
  heardMs: number
  /** A ping has been sent since. */
  isAsked: boolean
  readonly openedMs: number
  member: Member | undefined
  /** Registered on this connection, not logged in yet. */
  registered: Member | undefined
  /** The member with its requested password, until the change commits. */
  renewed?: Member | undefined
  /** The ticket that it would present at another server. */
  ticket?: TicketRow | undefined
  features: ClientFeatures
  session: NumberedSession | undefined
  /** The persistent session that it holds. */
  holds?: { readonly clientId: string; readonly stamp: number } | undefined
  /** Its client id as operators see it, if that is abbreviated. */
  shownId?: string | undefined
  /** The last subscriptions that it was refused, for operators. */
  refusedFilters?: readonly RefusedSubscription[] | undefined
  /** The client has half-closed the connection. */
  hasEnded: boolean
}
