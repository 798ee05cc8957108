/** Converts the merged settings of `jwp clock` into options for `startClock`. */
import { join } from 'node:path'
import type { ClockPeersOptions, ClockProcessOptions } from '@jwp/clock-server'
import { credentialsFault } from '@jwp/clock-server/internal'
import { clockOptions, clockPeersOptions } from '@jwp/clock-server/options'
import type { FlagRecord } from '../../shared/config/merge-sources.js'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { settingsOf } from '../../shared/flags/flags-from.js'
import { clockCommandOptions } from '../../shared/options/clock-command-options.js'
import { tlsOptions } from '../../shared/options/tls-options.js'
import { isPipe, renewalOf, type Reloadable } from '../../shared/config/renewals.js'
import { givenSecret } from '../../shared/secrets/given-secret.js'
import { readPem, tlsIdentityFrom } from '../../shared/secrets/tls-files.js'

/** Reads secrets and certificates, and writes nothing. @throws CliFailure */
export function clockSettingsOf(flags: FlagRecord): ClockProcessOptions {
  const { listenHost, data, peers } = settingsOf(clockCommandOptions, flags)
  const { file, ...settings } = settingsOf(clockOptions, flags)
  return {
    ...settings,
    bindHost: settings.bindHost ?? listenHost,
    secret: givenSecret(clockOptions.secret, flags),
    file: data === undefined ? file : join(data, 'clock.json'),
    peers: peers && peersOf(peers, flags),
    tls: tlsIdentityFrom(settingsOf(tlsOptions, flags)),
  }
}

/** The etcd client keeps the credentials that it started with, so SIGHUP can only report that their files have changed. */
export function etcdCredentialsCheck(flags: FlagRecord, peers: ClockPeersOptions | undefined): Reloadable[] {
  const files = ['etcd-password-file', 'etcd-ca', 'etcd-cert', 'etcd-key'].flatMap(
    (flag) => flags[flag] ?? [],
  )
  if (peers === undefined || files.length === 0 || files.some(isPipe)) return []
  const refuse = (): never => {
    throw new Error('restart the clock to apply them')
  }
  return [renewalOf('the etcd credentials', peers, () => peersOf(peers.etcd, flags), refuse)]
}

function peersOf(etcd: readonly string[], flags: FlagRecord): ClockPeersOptions {
  const { advertise, etcdCa, etcdCert, etcdKey } = settingsOf(clockCommandOptions, flags)
  const advice = 'see docs/operate/clocks.md for authentication and TLS with etcd'
  const pem = (path: string | undefined, isKey = false): Buffer | undefined =>
    path === undefined ? undefined : readPem(path, { isKey, advice })
  const peers = {
    ...settingsOf(clockPeersOptions, flags),
    etcd,
    advertised: advertise && { host: advertise.hostname, port: advertise.port },
    password: givenSecret(clockPeersOptions.password, flags),
    tls: { ca: pem(etcdCa), cert: pem(etcdCert), key: pem(etcdKey, true) },
  }
  const fault = credentialsFault(peers, etcd)
  if (fault !== undefined) throw CliFailure.usage(fault, advice)
  return peers
}
