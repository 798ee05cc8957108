/** From the merged settings of `jwp clock` to the options of `startClock`. */
import { join } from 'node:path'
import type { ClockProcessOptions } from '@jwp/clock-server'
import { clockOptions, clockPeersOptions } from '@jwp/clock-server/options'
import type { FlagRecord } from '../config/merge-sources.js'
import { settingsOf } from '../flags/flags-from.js'
import { clockCommandOptions } from '../options/clock-command-options.js'
import { tlsOptions } from '../options/tls-options.js'
import { givenSecret } from '../secrets/given-secret.js'
import { tlsIdentityFrom } from '../secrets/tls-files.js'

/** Reads secrets and certificates, and writes nothing. @throws CliFailure */
export function clockSettingsOf(flags: FlagRecord): ClockProcessOptions {
  const { data, peers, advertise } = settingsOf(clockCommandOptions, flags)
  const { file, ...settings } = settingsOf(clockOptions, flags)
  return {
    ...settings,
    secret: givenSecret(clockOptions.secret, flags),
    file: data === undefined ? file : join(data, 'clock.json'),
    peers: peers && {
      ...settingsOf(clockPeersOptions, flags),
      etcd: peers,
      advertised: advertise && { host: advertise.hostname, port: advertise.port },
    },
    tls: tlsIdentityFrom(settingsOf(tlsOptions, flags)),
  }
}
