/** One client's connection, as the core sees it. */
import type {
  AckLevel,
  ClientId,
  Feature,
  LogIndex,
  PublisherId,
  RetainMark,
  SessionId,
  SessionRule,
  SessionToken,
} from '@jwp/protocol'

export interface Member {
  readonly username: string
  /** As the client gave it, to compare with what ACTIVITY_MESSAGE repeats; undefined for anonymous. */
  readonly secret: string | undefined
  /** Of the account at login: another one under this name means that we lost the name in a merge. */
  readonly verifier: string | undefined
  /** Which account of this name it is (`accountOf`); absent for anonymous. */
  readonly account?: string | undefined
  /** Of this user; absent: it has not named one. */
  readonly device?: string
  /** What came with the login, beside the rules of the network. */
  readonly rules?: readonly SessionRule[]
  /** The login ends then; absent: it does not end by itself. */
  readonly untilMs?: number
  /** Its credentials expire this long before `untilMs`. */
  readonly graceMs?: number
}

/** An activity as it goes into the log. */
export interface FinishedMessage {
  readonly line: Uint8Array
  /** Undefined: it is for everybody. */
  readonly topic: string | undefined
  /** What it does to what is kept of its topic. */
  readonly retain: RetainMark | undefined
}

/** The numbered session of a client with `ack` or `resume`. */
export interface NumberedSession {
  readonly token: SessionToken
  /** Its public half. */
  readonly id: SessionId
  /** Whether the client names its holder: then the numbers belong to that holder. */
  readonly publisher: PublisherId
  readonly ackLevel: AckLevel
  /** The mark of the holder that the client names; else of this connection alone. */
  readonly mark: string
  /** When it was resumed here; 0: it has begun here. */
  readonly stamp: number
  /**
   * Where the log says so; 0: nowhere, which is enough while no other holder says anything; undefined: that is on its
   * way.
   */
  toldAt: LogIndex | undefined
  /** Highest id such that it and all below came in. */
  receivedUpTo: number
  /** Finished lines of ids beyond the gap: no other piece needs to know of them before it is filled. */
  readonly early: Map<number, FinishedMessage>
  earlyBytes: number
}

/** What an adapter declares of a connection. The rest is negotiated at login, as `features`. */
export interface Capabilities {
  /** False: it only publishes, and its user does not count as present. */
  readonly receivesMessages: boolean
  /** False: it is never moved for balance. */
  readonly followsRedirects: boolean
  /** False: the port of a redirect is sent as a string. */
  readonly readsNumericPorts: boolean
}

export interface ClientState {
  readonly id: ClientId
  readonly freshToken: SessionToken
  readonly capabilities: Capabilities
  /** The address that limits count it by; undefined: it is not counted. */
  readonly addressGroup: string | undefined
  /** Many users are behind that address: its failures count for each name alone. */
  readonly isTrusted?: boolean
  /** It is on another machine, and has reached us by this address of ours; undefined: it is on this one. */
  readonly reachedAt: string | undefined
  /** When it said something last, or we began to read it again. */
  heardMs: number
  /** It was asked since whether it is there. */
  isAsked: boolean
  /** When it connected. */
  readonly openedMs: number
  /** Logged in as. */
  member: Member | undefined
  /** Registered on this connection, not logged in yet. */
  registered: Member | undefined
  /** The same member with the secret that it has asked for (PASSWD), until that counts. */
  renewed?: Member | undefined
  features: ReadonlySet<Feature>
  session: NumberedSession | undefined
  /** It has said that it will send no more. */
  hasEnded: boolean
}
