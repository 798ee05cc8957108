/** What a server can be given anew while it runs, as `startServer` took it at first. What is absent stays as it is. */
import type { TlsIdentity } from '@jwp/lines'
import type { GivenOptions } from '@jwp/protocol/options'
import type { liveOptions } from '@jwp/server/options'

export interface Renewal {
  /** For connections from now on. A server that speaks plain, or TLS, goes on doing so. */
  readonly tls?: TlsIdentity | undefined
  /** The contents of the file of `clientCa`. Open connections keep their users. */
  readonly clientCa?: Buffer | undefined
  readonly operatorToken?: string | undefined
  readonly httpToken?: string | undefined
  /** What the file of `authJwtKey` holds now. Who is logged in stays until the token ends. */
  readonly authJwtKeys?: string | undefined
  /** All of them together: a limit that is not among them has its default again. */
  readonly limits?: GivenOptions<typeof liveOptions> | undefined
}
