/** The options of `register`. */
import type { ClientTls } from './client-tls.js'
import type { ServerAddress } from './addresses.js'

export interface RegisterOptions {
  /** The servers to try, in order, until one answers. In a browser, the default is as in `ConnectOptions`. */
  readonly servers?: ServerAddress | readonly ServerAddress[]
  readonly username: string
  readonly secret: string
  /** TLS settings, as in `ConnectOptions`. */
  readonly tls?: ClientTls | (() => ClientTls | Promise<ClientTls>) | undefined
  /** The timeout for connecting to one server and for its response, in milliseconds. Default: `registerDefaults`. */
  readonly withinMs?: number
}
