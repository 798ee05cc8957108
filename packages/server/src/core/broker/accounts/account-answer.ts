/** What somebody else is asked, who keeps the accounts, and what he may answer. */
import type { SessionRule } from '@jwp/protocol'

export interface AccountQuestion {
  /** As the client says; undefined: the token tells. */
  readonly username: string | undefined
  readonly secret: string | undefined
  /** In place of a secret. */
  readonly token: string | undefined
  /** Where the client is; an IPv6 address as its network. Undefined: not known. */
  readonly address: string | undefined
}

export type AccountAnswer =
  | {
      readonly ok: true
      readonly username: string
      /** They hold for this session alone, beside those of the network. */
      readonly rules: readonly SessionRule[]
      /** The login ends then, if it is not repeated. Undefined: it does not end by itself. */
      readonly validMs: number | undefined
      /** The last part of `validMs` is tolerance for clock skew: clients renew before it. Default: none. */
      readonly graceMs?: number
    }
  /** `info`: why not, for the client. */
  | { readonly ok: false; readonly info: string; readonly code?: 'bad-token' }
