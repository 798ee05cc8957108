/** The options of the core: what its shell has found, what the user has set, and defaults for the rest. */
import { randomBytes } from 'node:crypto'
import { asServerName, type Address, type ServerId } from '@jwp/protocol'
import { coreSection, defaultClockPort, defaultHost } from '@jwp/protocol/options'
import { defaultLimits, defaultTiming, reportEveryMsFor, type ServerOptions } from '@jwp/server/core'
import { autoscaleOptions, serverOptions } from '@jwp/server/options'
import { listenHostsOf, reachesNetwork } from '@jwp/transport/internal'
import type { ServerProcessOptions } from './server-process-options.js'
import { sharedSettings } from './shared-settings.js'

/** The core options that are known only once the port is open and the folders are read. */
export type FoundAtStart = Pick<ServerOptions, 'self' | 'incarnation' | 'remote' | 'contacts' | 'disk'>

export function coreOptionsOf(options: ServerProcessOptions, found: FoundAtStart): ServerOptions {
  const { autoscale, balance, clock } = options
  const listensOnNetwork = reachesNetwork(listenHostsOf(options.bindHost, options.advertisedHost))
  const timing = coreSection(serverOptions, 'timing', options)
  const outsideAccounts = (options.authCommand ?? options.authUrl ?? options.authJwtKey) !== undefined
  const authenticates = outsideAccounts || options.clientCa !== undefined
  return {
    ...found,
    peers: peersOf(options, found),
    startedAtMs,
    settings: sharedSettings(serverOptions, options),
    clock: {
      host: clock?.host ?? defaultHost,
      port: clock?.port ?? defaultClockPort,
      ...(clock?.standbys && { standbys: clock.standbys }),
    },
    seed: randomBytes(4).readUInt32LE(),
    balance,
    strict: strictOf(options, listensOnNetwork),
    outsideAccounts,
    reachesNetwork: listensOnNetwork || hasProxy(options),
    timing: { ...defaultTiming, ...timing, reportEveryMs: reportEveryMsFor(timing.syncEveryMs) },
    limits: {
      ...defaultLimits,
      ...coreSection(serverOptions, 'limits', options),
      // Authentication would protect nothing if clients could do without it, or register its users' names.
      ...(authenticates && { anonymous: options.anonymous ?? 'deny', registration: 'closed' }),
    },
    growth: {
      ...coreSection(serverOptions, 'growth', options),
      maxServers: autoscale && (autoscale.maxServers ?? autoscaleOptions.maxServers.default),
    },
  }
}

function strictOf(options: ServerProcessOptions, listensOnNetwork: boolean): ServerOptions['strict'] {
  const { strict, data, minInSync = serverOptions.minInSync.default } = options
  if (strict === false) return undefined
  const given = { minInSync, freshKey: randomBytes(32).toString('hex') }
  if (strict === true) return given
  return { ...given, home: listensOnNetwork ? 'clock' : 'file', isUnsynced: data?.sync === false }
}

/** A proxy on this machine brings the network to a server that listens on loopback. */
function hasProxy({
  allowHosts = [],
  proxyProtocolFrom = [],
  tlsProxies = [],
}: ServerProcessOptions): boolean {
  return allowHosts.length + proxyProtocolFrom.length + tlsProxies.length > 0
}

/**
 * The addresses of the `--peers` servers, which all share one secret. That is normally this server's own. An autoscaled
 * server has a different one, and uses its parent's instead.
 */
function peersOf({ peers }: ServerProcessOptions, { self, remote }: FoundAtStart): Address[] | undefined {
  const { secret } = remote ?? self
  return peers?.map(({ hostname: host, port }) => ({
    name: asServerName(`${host}:${port}`),
    host,
    port,
    secret,
  }))
}

/**
 * Extracts the start time from a server id. In every release, the id ends with that time in base 36 and six random
 * digits.
 */
function startedAtMs(id: ServerId): number | undefined {
  const time = /#(?:\d+-)?([\da-z]+)[\da-f]{6}$/.exec(id)?.[1]
  return time === undefined ? undefined : Number.parseInt(time, 36)
}
