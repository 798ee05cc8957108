/** A login request, as a protocol adapter has decoded it. */
import type { AckLevel, Resume, VersionRange } from '@jwp/protocol'
import type { ClientFeatures } from './client-state.js'

/** A client's initial subscriptions. */
export interface TopicChoice {
  readonly filters: readonly string[]
  /** For durable filters in `filters`, the log index after which the client needs messages. */
  readonly cursors?: ReadonlyMap<string, number>
  /** Also receive messages without a topic. */
  readonly broadcasts: boolean
  /** The most messages in flight to the client, or undefined if it relies on socket backpressure. */
  readonly window: number | undefined
}

export interface LoginCredentials {
  /** The user name, or empty to take it from the token. */
  readonly username: string
  /** Undefined for `anonymous`, whose password is ignored. */
  readonly secret: string | undefined
  /** A token from an external provider, or undefined for a password login. */
  readonly token: string | undefined
  /** A provider's cached answer must be younger than this. */
  readonly maxAgeMs?: number | undefined
}

export interface LoginRequest extends LoginCredentials {
  /** A ticket that any server issued at an earlier login with this password. */
  readonly ticket: string | undefined
  readonly features: ClientFeatures
  readonly ackLevel: AckLevel
  /** The session to resume. Undefined if the client starts a new session or uses none. */
  readonly resume: Resume | undefined
  /** Identifies the client instance that holds the session. Empty if not given. */
  readonly holder: string
  /**
   * The client already knows the log positions of its messages up to this sequence number. Undefined if it needs none
   * for earlier messages.
   */
  readonly placedUpTo: number | undefined
  /** The initial subscriptions, or undefined for a client without `usesTopics`. */
  readonly choice: TopicChoice | undefined
  /** The device whose backlog is used; empty: the one shared by unnamed devices. Needs `usesTopics`. */
  readonly device: string
  /** The MQTT client id or the device name. Empty if the client has neither. */
  readonly clientId: string
  /** The client's protocol versions, and the negotiated one (undefined: none in common). */
  readonly versions: VersionRange
  readonly version: number | undefined
}

/** Whether the client has a session: it numbers its messages or confirms deliveries. */
export function isNumbered(features: ClientFeatures): boolean {
  return features.numbersMessages || features.confirmsDelivery
}
