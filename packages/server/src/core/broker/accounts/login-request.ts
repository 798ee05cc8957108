/** A LOGIN line, parsed once: what all steps of the login go by. */
import {
  anonymous,
  highestInCommon,
  clientProtocolVersions,
  type AckLevel,
  type Feature,
  type Resume,
  type VersionRange,
} from '@jwp/protocol'
import {
  ackLevelOf,
  choiceOf,
  deviceOf,
  featuresOf,
  holderOf,
  placedUpToOf,
  resumeOf,
  secretOf,
  tokenOf,
  usernameOf,
  versionsOf,
  type Fields,
  type TopicChoice,
} from '../../protocols/json-lines/command-shapes.js'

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

/** @throws InvalidCommand */
export function credentialsOf(fields: Fields): LoginCredentials {
  const given = tokenOf(fields)
  const username = given !== undefined && isAbsent(fields['username']) ? '' : usernameOf(fields)
  const [secret, token] = username === anonymous ? [undefined, undefined] : [secretOf(fields), given]
  return { username, secret, token }
}

/** @throws InvalidCommand: a line of a wrong shape must not cost a hash */
export function loginRequestOf(fields: Fields): LoginRequest {
  const { username, secret, token } = credentialsOf(fields)
  const features = featuresOf(fields)
  const ackLevel = ackLevelOf(fields)
  const resume = resumeOf(fields)
  const holder = holderOf(fields)
  const placedUpTo = features.has('places') ? placedUpToOf(fields) : undefined
  const choice = features.has('topics') ? choiceOf(fields) : undefined
  // A name that belongs to nobody is owed nothing.
  const device = features.has('topics') && username !== anonymous ? deviceOf(fields) : ''
  const versions = features.size > 0 ? versionsOf(fields) : clientProtocolVersions
  return {
    ...{ username, secret, token, features, ackLevel, resume, holder, placedUpTo, choice, device, versions },
    ticket: ticketOf(fields),
    version: highestInCommon(clientProtocolVersions, versions),
  }
}

const maxTicketLength = 2_048

/** A malformed ticket is treated like a stale one: the secret is hashed. */
const ticketOf = ({ ticket }: Fields): string | undefined =>
  typeof ticket === 'string' && ticket.length <= maxTicketLength ? ticket : undefined

const isAbsent = (value: unknown): boolean => value === undefined || value === null || value === ''

/** The client numbers its messages, or confirms what it has handled: it has a session. */
export function isNumbered(features: ReadonlySet<Feature>): boolean {
  return features.has('ack') || features.has('resume')
}
