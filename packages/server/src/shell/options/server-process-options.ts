/** The options of a server process, given by the command line, a test, or another program. */
import type { ClockAddresses, Endpoint } from '@jwp/protocol'
import type { GivenOptions } from '@jwp/protocol/options'
import type { autoscaleOptions, dataOptions, liveOptions, ServerOptionValues } from '@jwp/server/options'
import type { TlsIdentity } from '@jwp/lines'
import type { ServerLogSettings } from '../logging/server-log.js'

/**
 * Plain-valued options are described in `core/flags/server-options.ts`, with their defaults, ranges and trade-offs. The
 * structured ones are declared here.
 */
export interface ServerProcessOptions extends GivenOptions<Omit<ServerOptionValues, 'listenPort'>> {
  /** Port for clients, servers and HTTP alike (`-lp`). 0: any free one. */
  readonly listenPort: number
  /** The port at which others reach this server, if it is forwarded to a different `listenPort` (`--advertise`). */
  readonly advertisedPort?: number | undefined
  /** The server to join (`-rh`, `-rp`, `-s`). Without it or `peers` the server founds a cluster of its own. */
  readonly remote?: RemoteServer | undefined
  /**
   * The same list for all servers, this one included (`--peers`). They share `secret`. An empty server founds a cluster
   * only once all peers have answered that they are empty too.
   */
  readonly peers?: readonly Pick<Endpoint, 'hostname' | 'port'>[] | undefined
  /**
   * The clock that this server asks for timestamps while it is root. Default: the clock's default port on this machine.
   * With `standbys`, the current leader among them answers. A child adopts its parent's clock.
   */
  readonly clock?: ClockAddresses | undefined
  /** Keeps log, users, sessions and contacts beyond the process (`--data`). Without it they live in the cluster only. */
  readonly data?: DataOptions | undefined
  /** Start another server when all are full (`--autoscale`). Needs `maxClients`. Undefined: none is started. */
  readonly autoscale?: AutoscaleOptions | undefined
  /**
   * Requires TLS for clients, servers and the clock, and a certificate from this CA for servers (`--tls-cert`,
   * `--tls-key`, `--tls-ca`). Must be used by all servers of a cluster or by none. Default: plain TCP.
   */
  readonly tls?: TlsIdentity | undefined
  /**
   * With `tls`: the certificate, followed by any intermediate CAs, and the key for clients that ask for one of its names
   * (`--public-cert`, `--public-key`). Servers keep using `tls`. Default: clients are shown the certificate of `tls`.
   */
  readonly publicTls?: Pick<TlsIdentity, 'cert' | 'key'> | undefined
  /** The path of the client library for browsers, served as `/client.js`. Default: not served. */
  readonly clientLibrary?: string | undefined
  /** The folder with the live page and the playground, as built by `npm run build`. Default: not served. */
  readonly site?: string | undefined
  readonly log?: ServerLogSettings | undefined
}

export interface DataOptions extends GivenOptions<Omit<typeof dataOptions, 'path'>> {
  /** The server's own folder on a local disk; made if it is not there. */
  readonly path: string
}

export interface AutoscaleOptions extends GivenOptions<typeof autoscaleOptions> {
  /** @internal Further variables for `command`. */
  readonly commandEnvironment?: (() => Readonly<Record<string, string | undefined>>) | undefined
  /**
   * Returns the program and arguments that start a local server on this port. `-lp`, `-rh`, `-rp` and `--end-when-idle`
   * are appended, and the secrets are passed in JWP_SECRET and JWP_PARENT_SECRET. Not called if `command` is given.
   */
  readonly program: (port: number) => {
    readonly file: string
    readonly args: readonly string[]
    /** Changes to the new server's inherited environment. Undefined removes a variable. */
    readonly environment?: Readonly<Record<string, string | undefined>>
  }
}

export interface RemoteServer {
  readonly host: string
  readonly port: number
  /** That server's `-ms`. On this machine it is found in the runtime folder; across machines it must be given. */
  readonly secret?: string | undefined
}

/** The options that can be replaced while a server runs. An absent one is unchanged. */
export interface Renewal {
  /** The certificate and key for new connections. A running server cannot switch between TLS and plain TCP. */
  readonly tls?: TlsIdentity | undefined
  /** The public certificate and its key for new connections, or null to stop using one. */
  readonly publicTls?: Pick<TlsIdentity, 'cert' | 'key'> | null | undefined
  /** The contents of the file of `clientCa`. Open connections keep their users. */
  readonly clientCa?: Buffer | undefined
  readonly operatorToken?: string | undefined
  readonly httpToken?: string | undefined
  /** The new contents of the `authJwtKey` file. Existing logins last until their tokens expire. */
  readonly authJwtKeys?: string | undefined
  /** Replaces all runtime limits at once: an omitted limit returns to its default. */
  readonly limits?: GivenOptions<typeof liveOptions> | undefined
}

/** Thrown when a server cannot start. `code` is machine-readable, and the message is for the operator. */
export class CannotStart extends Error {
  override readonly name: string = 'CannotStart'

  constructor(
    readonly code: 'port-in-use' | 'cannot-listen' | 'secret-missing' | 'bad-option' | 'data' | 'tls',
    message: string,
  ) {
    super(message)
  }
}
