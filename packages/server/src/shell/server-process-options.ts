/** The options of a server process, given by the command line, a test, or another program. */
import type { ClockAddresses, Endpoint } from '@jwp/protocol'
import type { GivenOptions } from '@jwp/protocol/options'
import type { autoscaleOptions, dataOptions, liveOptions, ServerOptionValues } from '@jwp/server/options'
import type { TlsIdentity } from '@jwp/lines'
import type { ServerLogSettings } from './server-log.js'

/**
 * Plain values are described in `core/server-options.ts`, with defaults, ranges and what more and less of each costs. What
 * has a structure of its own is here.
 */
export interface ServerProcessOptions extends GivenOptions<Omit<ServerOptionValues, 'listenPort'>> {
  /** Port for clients, servers and HTTP alike (`-lp`). 0: any free one. */
  readonly listenPort: number
  /** Port under which others reach us, if it is not the one we listen on: it is forwarded (`--advertise`). */
  readonly advertisedPort?: number | undefined
  /** The server to join (`-rh`, `-rp`, `-s`). Without it or `peers` the server founds a cluster of its own. */
  readonly remote?: RemoteServer | undefined
  /**
   * The same list for all servers, this one included (`--peers`). They share `secret`. An empty server founds a cluster
   * only once all peers have answered that they are empty too.
   */
  readonly peers?: readonly Pick<Endpoint, 'hostname' | 'port'>[] | undefined
  /**
   * Asked for timestamps while we are root; by default on this machine, at the clock's default port. With `standbys` these are
   * asked as well: whichever of them leads serves. A child takes over its parent's.
   */
  readonly clock?: ClockAddresses | undefined
  /** Keeps log, users, sessions and contacts beyond the process (`--data`). Without it they live in the cluster only. */
  readonly data?: DataOptions | undefined
  /** Start another server when all are full (`--autoscale`). Needs `maxClients`. Undefined: none is started. */
  readonly autoscale?: AutoscaleOptions | undefined
  /**
   * With it nothing but TLS is spoken, to clients, servers and the clock alike, and servers must show a certificate of its
   * CA (`--tls-cert`, `--tls-key`, `--tls-ca`). The same for all of a cluster. Default: nothing but plain.
   */
  readonly tls?: TlsIdentity | undefined
  /** A file: the client library for browsers, served as `/client.js`. Default: it is not served. */
  readonly clientLibrary?: string | undefined
  /** A folder: the pages that show clusters, as `npm run build` makes them. Default: they are not served. */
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
   * How a server is started on this machine, on this port: a program and its arguments, to which `-lp`, `-rh`, `-rp` and
   * `--end-when-idle` are added. Its secrets are in its environment (JWP_SECRET, JWP_PARENT_SECRET). Not asked when
   * `command` is given, which starts a server wherever it likes.
   */
  readonly program: (port: number) => {
    readonly file: string
    readonly args: readonly string[]
    /** Changes to the environment that it inherits. Undefined removes a variable. */
    readonly environment?: Readonly<Record<string, string | undefined>>
  }
}

export interface RemoteServer {
  readonly host: string
  readonly port: number
  /** That server's `-ms`. On this machine it is found in the local keyring; across machines it must be given. */
  readonly secret?: string | undefined
}

/** The options that can be replaced while a server runs. An absent one is unchanged. */
export interface Renewal {
  /** For connections from now on. A server that speaks plain, or TLS, goes on doing so. */
  readonly tls?: TlsIdentity | undefined
  /** The contents of the file of `clientCa`. Open connections keep their users. */
  readonly clientCa?: Buffer | undefined
  readonly operatorToken?: string | undefined
  readonly httpToken?: string | undefined
  /** What the file of `authJwtKey` holds now. Existing logins last until their tokens expire. */
  readonly authJwtKeys?: string | undefined
  /** All of them together: a limit that is not among them has its default again. */
  readonly limits?: GivenOptions<typeof liveOptions> | undefined
}

/** A server that cannot start. `code` is for programs, the message for people. */
export class CannotStart extends Error {
  override readonly name: string = 'CannotStart'

  constructor(
    readonly code: 'port-in-use' | 'cannot-listen' | 'secret-missing' | 'bad-option' | 'data' | 'tls',
    message: string,
  ) {
    super(message)
  }
}
