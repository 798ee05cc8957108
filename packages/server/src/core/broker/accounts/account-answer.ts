/** A request to the external authentication provider, and its response. */
import type { SessionRule } from '@jwp/protocol'

export interface AccountQuestion {
  /** The user name that the client gave, or undefined to take it from the token. */
  readonly username: string | undefined
  readonly secret: string | undefined
  /** A token that the client presents instead of a password. */
  readonly token: string | undefined
  /** The client's address (for IPv6, its network), if known. */
  readonly address: string | undefined
  /** The MQTT client id or the device name, if there is one. */
  readonly clientId?: string | undefined
}

export type AccountAnswer =
  | {
      readonly ok: true
      readonly username: string
      /** ACL rules for this session only, in addition to the cluster's. */
      readonly rules: readonly SessionRule[]
      /** The login expires after this long unless renewed. Undefined: never. */
      readonly validMs: number | undefined
      /** The last part of `validMs` is tolerance for clock skew: clients renew before it. Default: none. */
      readonly graceMs?: number
    }
  /** `info` is the reason shown to the client. */
  | {
      readonly ok: false
      readonly info: string
      readonly code?: 'bad-token'
      readonly subcode?: 'other-user'
    }
