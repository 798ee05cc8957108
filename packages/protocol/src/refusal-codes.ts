/** Why a server rejects a client's request. Programs read `code`; `info` is for people. */

export const refusalCodes = [
  /** Nothing was done. Retry later, or at another server. */
  'unavailable',
  /** The request timed out, and may still take effect. */
  'outcome-unknown',
  /** Log in again with fresh credentials. */
  'login-expired',
  'bad-credentials',
  /** A signed token is invalid or has expired. */
  'bad-token',
  'not-logged-in',
  'not-registered',
  'name-taken',
  'bad-name',
  /** A new password is missing or breaks the rules. */
  'bad-password',
  /** An external provider manages the accounts. */
  'external-accounts',
  'banned',
  'kicked',
  'account-deleted',
  'password-changed',
  'session-taken-over',
  /** The session belongs to another user, or predates a restore from backup. */
  'bad-session',
  /** The subscriber fell behind the retained log. */
  'messages-missed',
  /** The consumer group exists with another filter. */
  'group-conflict',
  'group-deleted',
  'forbidden',
  /** A quota is exhausted. */
  'no-room',
  'malformed',
  'unknown-command',
  'unsupported-version',
  'tls-required',
] as const
export type RefusalCode = (typeof refusalCodes)[number]

/** Cases of a code that a client may treat differently. A client that does not know one acts on the code alone. */
export const refusalSubcodes = [
  /** `unavailable`: a strict server has no committing root, as during an election. */
  'no-root',
  /** `bad-session`: the session predates a restore from backup. */
  'restored',
  /** `bad-token`: the token is valid, but not for the user that the login names. */
  'other-user',
  /** `no-room`: the quota of publishers is full, and the server has accepted none of the session's messages. */
  'publisher-quota',
] as const
export type RefusalSubcode = (typeof refusalSubcodes)[number]

export interface Refusal {
  readonly info: string
  readonly code: RefusalCode
  readonly subcode?: RefusalSubcode
}

export const refusal = (code: RefusalCode, info: string): Refusal => ({ info, code })

export const unavailable = (why: string): Refusal => refusal('unavailable', `not decided: ${why}`)

/** The same request may succeed later. */
export const isTemporary = (code: RefusalCode | undefined): boolean =>
  code === 'unavailable' || code === 'outcome-unknown' || code === 'login-expired'
