/**
 * Validates the options before a port or folder is opened: first each value against its definition, then combinations.
 */
import { existsSync } from 'node:fs'
import { isLoopbackHost, maxContacts, maxStandbys, type ClockAddresses } from '@jwp/protocol'
import {
  defaultHost,
  faultAmong,
  port,
  settingsFrom,
  shownBriefly,
  type Option,
  type Options,
} from '@jwp/protocol/options'
import { autoscaleOptions, dataOptions, remoteOptions, serverOptions } from '@jwp/server/options'
import { CannotStart, type ServerProcessOptions } from './server-process-options.js'

/** @throws CannotStart */
export function checkOptions(options: ServerProcessOptions): void {
  checkShapes(options)
  checkValues('', { ...serverOptions, advertisedPort }, options, structured)
  if (options.remote !== undefined) checkValues('remote.', remoteNeeds, options.remote)
  if (options.data !== undefined) checkValues('data.', dataNeeds, options.data)
  if (options.autoscale !== undefined)
    checkValues('autoscale.', autoscaleOptions, options.autoscale, ['program', 'commandEnvironment'])
  checkPage(options)
  checkRemote(options)
  checkPeers(options)
  checkSilence(options)
  checkClocks(options)
  checkGrowth(options)
  checkStrict(options)
  checkAuthentication(options)
}

/** Defined here because `--advertise` takes the port together with a host. */
const advertisedPort: Option<number> = { flag: 'advertise', kind: port, min: 1, help: 'Forwarded port' }

/** A server to join is given with both its host and its port. */
const remoteNeeds: Options = {
  ...remoteOptions,
  host: { ...remoteOptions.host, required: true },
  port: { ...remoteOptions.port, required: true },
}

const peerNeeds: Options = {
  hostname: { flag: 'peers', kind: remoteOptions.host.kind, required: true, help: 'Host of a peer' },
  port: { flag: 'peers', kind: port, min: 1, required: true, help: 'Port of a peer' },
}

const clockNeeds: Options = {
  host: { flag: 'clock', kind: remoteOptions.host.kind, required: true, help: 'Host of a clock' },
  port: { flag: 'clock', kind: port, required: true, help: 'Port of a clock' },
}

const dataNeeds: Options = { ...dataOptions, path: { ...dataOptions.path, required: true } }

/** The options that are not plain values. */
const structured: readonly (keyof ServerProcessOptions)[] = [
  'remote',
  'peers',
  'clock',
  'data',
  'autoscale',
  'tls',
  'publicTls',
  'clientLibrary',
  'site',
  'log',
]

const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

const isText = (value: unknown): boolean => typeof value === 'string'

function hasWritableStream(log: unknown): boolean {
  const stream = (log as ServerProcessOptions['log'])?.stream ?? process.stderr
  return typeof stream.write === 'function'
}

/** What each structured option looks like. A string in place of an address is the usual mistake. */
const shapes: readonly (readonly [keyof ServerProcessOptions, string, (value: unknown) => boolean])[] = [
  ['clock', "an object such as { host: 'localhost', port: 3779 }", isObject],
  ['remote', "an object such as { host: 'localhost', port: 3781 }", isObject],
  [
    'peers',
    "a list such as [{ hostname: 'alpha', port: 3781 }]",
    (it) => Array.isArray(it) && it.every(isObject),
  ],
  ['data', "an object such as { path: './data' }", isObject],
  [
    'autoscale',
    'an object with a program function or a command',
    (it) => isObject(it) && (typeof it['program'] === 'function' || it['command'] !== undefined),
  ],
  ['tls', 'an object with the contents of cert, key and ca', isObject],
  ['publicTls', 'an object with the contents of cert and key', isObject],
  ['log', 'an object such as { silent: true }', isObject],
  ['log', 'its stream must have a write method, as process.stdout does', hasWritableStream],
  ['clientLibrary', 'the path of a file', isText],
  ['site', 'the path of a folder', isText],
]

/** @throws CannotStart */
function checkShapes(options: ServerProcessOptions): void {
  if (!isObject(options))
    throw new CannotStart(
      'bad-option',
      `expected options such as { listenPort: 0 }, not ${shownBriefly(options)}`,
    )
  for (const [name, expected, fits] of shapes) {
    const value = options[name]
    if (value === undefined || fits(value)) continue
    // Do not echo the value of `tls` or `publicTls`, which may be a private key.
    const found =
      name === 'tls' || name === 'publicTls' || typeof value === 'object'
        ? ''
        : `, not ${shownBriefly(value)}`
    throw new CannotStart('bad-option', `${name}: ${expected}${found}`)
  }
}

/** @throws CannotStart */
function checkValues(prefix: string, options: Options, given: object, others: readonly string[] = []): void {
  const fault = faultAmong(options, given, { prefix, others })
  if (fault !== undefined) throw new CannotStart('bad-option', fault)
}

/** @throws CannotStart if the `--page` file does not exist, which otherwise only a browser's request would reveal. */
function checkPage({ page }: ServerProcessOptions): void {
  if (page !== undefined && !existsSync(page))
    throw new CannotStart('bad-option', `file not found: ${page} (--page)`)
}

function checkRemote({
  remote,
  listenPort,
  bindHost,
  advertisedHost,
  advertisedPort = listenPort,
}: ServerProcessOptions): void {
  if (remote === undefined) return
  const isAdvertised = remote.host === advertisedHost && remote.port === advertisedPort
  const listensThere = ['0.0.0.0', '::', undefined].includes(bindHost)
    ? isLoopbackHost(remote.host)
    : remote.host === bindHost
  if (!isAdvertised && !(remote.port === listenPort && listensThere)) return
  throw new CannotStart('bad-option', `a server cannot join itself: -rp ${remote.port} is its own port`)
}

/** @throws CannotStart when the peers could never accept each other. */
function checkPeers({ peers, secret, remote }: ServerProcessOptions): void {
  if (peers === undefined) return
  if (!(peers.length > 0 && peers.length <= maxContacts))
    throw new CannotStart('bad-option', `peers (--peers): a list of 1 to ${maxContacts} servers`)
  for (const peer of peers) checkValues('peers.', peerNeeds, peer)
  if ((secret ?? remote) === undefined)
    throw new CannotStart(
      'bad-option',
      '--peers requires one secret for all of them: set JWP_SECRET, --secret-file or -ms',
    )
}

/** @throws CannotStart if one lost heartbeat would be enough to declare a server dead. */
function checkSilence(options: ServerProcessOptions): void {
  const { heartbeatEveryMs, silenceLimitMs } = settingsFrom(serverOptions, options)
  if (silenceLimitMs >= 2 * heartbeatEveryMs) return
  throw new CannotStart(
    'bad-option',
    `--silence-limit (${silenceLimitMs} ms) must be at least twice the heartbeat interval (${heartbeatEveryMs} ms), which --heartbeat sets`,
  )
}

/** @throws CannotStart if an address is invalid, or there are more clocks than can be sent to a child. */
function checkClocks({ clock }: ServerProcessOptions): void {
  if (clock === undefined) return
  const { standbys = [] } = clock
  if (!Array.isArray(standbys) || !standbys.every(isObject))
    throw new CannotStart('bad-option', "clock.standbys: a list such as [{ host: 'beta', port: 3779 }]")
  // Check only `host` and `port`, so that callers can pass an address object with extra properties. A missing host
  // means localhost, unless the caller has written `hostname` by mistake.
  const { host = 'hostname' in clock ? undefined : defaultHost } = clock as Partial<ClockAddresses>
  checkValues('clock.', clockNeeds, { host, port: clock.port })
  for (const { host, port } of standbys) checkValues('clock.standbys.', clockNeeds, { host, port })
  if (standbys.length > maxStandbys) throw new CannotStart('bad-option', `at most ${maxStandbys + 1} clocks`)
}

/** @throws CannotStart if autoscaling would never start a server, or would start unreachable ones. */
function checkGrowth({ autoscale, maxClients, advertisedPort }: ServerProcessOptions): void {
  if (autoscale === undefined) return
  if (maxClients === undefined) {
    throw new CannotStart('bad-option', '--autoscale requires --max-clients')
  }
  // A new local process listens on a random port, which is not forwarded.
  if (advertisedPort !== undefined && autoscale.command === undefined) {
    throw new CannotStart(
      'bad-option',
      'autoscaling behind a forwarded port (--advertise) requires --autoscale-command',
    )
  }
}

/** @throws CannotStart when a member could forget what it has acknowledged, or the root could never commit. */
function checkStrict(options: ServerProcessOptions): void {
  const { strict, minInSync, maxChildren } = settingsFrom(serverOptions, options)
  if (!strict) return
  if (options.data === undefined || options.data.sync === false)
    throw new CannotStart('bad-option', '--strict requires --data, with fsync (--data-sync on)')
  if (minInSync > maxChildren + 1)
    throw new CannotStart(
      'bad-option',
      `--min-in-sync ${minInSync} requires --max-children ${minInSync - 1} or more`,
    )
}

/** @throws CannotStart */
function checkAuthentication(options: ServerProcessOptions): void {
  const { authCommand, authUrl, authJwtKey, authJwtIssuer, authJwtAudience } = options
  if (authCommand !== undefined && authUrl !== undefined)
    throw new CannotStart('bad-option', '--auth-command and --auth-url cannot be used together')
  if (authJwtKey === undefined && (authJwtIssuer ?? authJwtAudience) !== undefined)
    throw new CannotStart('bad-option', '--auth-jwt-issuer and --auth-jwt-audience require --auth-jwt-key')
}
