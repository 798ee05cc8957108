/** The options of `register`. */
import type { ClientTls } from '@jwp/lines'
import type { ServerAddress } from './addresses.js'

export interface RegisterOptions {
  /** Tried in order until one answers. In a browser as in `ConnectOptions`. */
  readonly servers?: ServerAddress | readonly ServerAddress[]
  readonly username: string
  readonly secret: string
  /** As in `ConnectOptions`. */
  readonly tls?: ClientTls | (() => ClientTls | Promise<ClientTls>) | undefined
  /** The timeout for connecting to one server and for its response, in milliseconds. Default: `registerDefaults`. */
  readonly withinMs?: number
}
