/**
 * Refuses options that make no sense, before a port or a folder is opened: first each value by its entry in the list
 * of options, then combinations of several.
 */
import { existsSync } from 'node:fs'
import { isLoopbackHost, maxContacts, maxStandbys } from '@jwp/protocol'
import { faultAmong, port, settingsFrom, type Option, type Options } from '@jwp/protocol/options'
import { autoscaleOptions, dataOptions, remoteOptions, serverOptions } from '@jwp/server/options'
import { CannotStart, type ServerProcessOptions } from './server-process-options.js'

/** @throws CannotStart */
export function checkOptions(options: ServerProcessOptions): void {
  checkValues('', { ...serverOptions, advertisedPort }, options, structured)
  if (options.remote !== undefined) checkValues('remote.', remoteNeeds, options.remote)
  if (options.data !== undefined) checkValues('data.', dataNeeds, options.data)
  if (options.autoscale !== undefined)
    checkValues('autoscale.', autoscaleOptions, options.autoscale, ['program'])
  checkPage(options)
  checkRemote(options)
  checkPeers(options)
  checkSilence(options)
  checkClocks(options)
  checkGrowth(options)
  checkStrict(options)
}

/** On the command line it stands together with its host. */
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

const dataNeeds: Options = { ...dataOptions, path: { ...dataOptions.path, required: true } }

/** Options that are no plain values. */
const structured: readonly (keyof ServerProcessOptions)[] = [
  'remote',
  'peers',
  'clock',
  'data',
  'autoscale',
  'tls',
  'clientLibrary',
  'site',
  'log',
]

/** @throws CannotStart */
function checkValues(prefix: string, options: Options, given: object, others: readonly string[] = []): void {
  const fault = faultAmong(options, given, { prefix, others })
  if (fault !== undefined) throw new CannotStart('bad-option', fault)
}

/** @throws CannotStart when there is no such file: browsers would be told too late. */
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

/** @throws CannotStart when one lost heartbeat would look like a death. */
function checkSilence(options: ServerProcessOptions): void {
  const { heartbeatEveryMs, silenceLimitMs } = settingsFrom(serverOptions, options)
  if (silenceLimitMs >= 2 * heartbeatEveryMs) return
  throw new CannotStart(
    'bad-option',
    `--silence-limit (${silenceLimitMs} ms) must be at least twice the heartbeat interval (${heartbeatEveryMs} ms)`,
  )
}

/** @throws CannotStart when there are more clocks than a child may be told. */
function checkClocks({ clock }: ServerProcessOptions): void {
  if ((clock?.standbys?.length ?? 0) <= maxStandbys) return
  throw new CannotStart('bad-option', `at most ${maxStandbys + 1} clocks`)
}

/** @throws CannotStart when servers would be started in vain, or never. */
function checkGrowth({ autoscale, maxClients, advertisedPort }: ServerProcessOptions): void {
  if (autoscale === undefined) return
  if (maxClients === undefined) {
    throw new CannotStart('bad-option', '--autoscale requires --max-clients')
  }
  // No forwarded port leads to a process that did not exist when the ports were forwarded.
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
