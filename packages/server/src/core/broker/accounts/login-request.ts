/** A login request, as a protocol adapter has decoded it. */
import type { AckLevel, Feature, Resume, VersionRange } from '@jwp/protocol'

/** Which activities a client takes. */
export interface TopicChoice {
  readonly filters: readonly string[]
  /** Also those without a topic. */
  readonly broadcasts: boolean
  /** So many lines of them may be on their way; undefined: it stops its socket when it wants no more. */
  readonly window: number | undefined
}

export interface LoginCredentials {
  /** Empty: the token tells. */
  readonly username: string
  /** Undefined for `anonymous`: that name has no secret, and a given one is ignored. */
  readonly secret: string | undefined
  /** Of whoever keeps the accounts outside of the network; undefined: the secret proves who this is. */
  readonly token: string | undefined
}

export interface LoginRequest extends LoginCredentials {
  /** From an earlier login with this secret, at any server. */
  readonly ticket: string | undefined
  readonly features: ReadonlySet<Feature>
  readonly ackLevel: AckLevel
  /** The session that the client resumes; undefined: it begins one, or needs none. */
  readonly resume: Resume | undefined
  /** The holder of the session, as the client says; empty: it does not say. */
  readonly holder: string
  /** The client knows where its messages up to this id stand in the log; undefined: it does not ask about earlier ones. */
  readonly placedUpTo: number | undefined
  /** What a client with `topics` takes; undefined: it has not asked for that feature. */
  readonly choice: TopicChoice | undefined
  /** What is owed to the user belongs to this device of it; empty: to all without a name. Only with `topics`. */
  readonly device: string
  /** Versions of the protocol that the client speaks, and the one that is spoken with it; undefined: none in common. */
  readonly versions: VersionRange
  readonly version: number | undefined
}

/** The client numbers its messages, or confirms what it has handled: it has a session. */
export function isNumbered(features: ReadonlySet<Feature>): boolean {
  return features.has('ack') || features.has('resume')
}
