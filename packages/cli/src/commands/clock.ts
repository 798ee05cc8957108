import { join } from 'node:path'
import { clockOptions, clockPeersOptions } from '@jwp/clock-server/options'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { defineCommand } from '../flags/define-command.js'
import { clockCommandOptions } from '../options/clock-command-options.js'
import { tlsOptions } from '../options/tls-options.js'

export default defineCommand({
  summary: "Start the clock, the cluster's timestamp service.",
  description:
    'Timestamps are unique and increasing, even across restarts: the clock persists an upper bound, the ceiling, before it issues\nany timestamp below it. While the clock is unreachable, the cluster falls back to hybrid time and logs a warning.\n\nWith --peers, several clocks elect a leader and store the ceiling in etcd. Standbys redirect requests to the leader and take\nover if it fails. While etcd is unreachable, a clock waits and logs a warning.\n\nAny client can request a timestamp with the line {"command":"GET_TIME"}.\n\nExit codes: 0 graceful shutdown; 1 cannot persist the ceiling; 2 usage; 3 cannot listen. An etcd outage does not stop the\nclock: /healthz returns 503.',
  usage: 'clock [-lp <port>] [flags]',
  examples: {
    'Listen on the port that servers use by default': 'jwp clock -lp 3779',
    'Store the ceiling in a given directory': 'jwp clock --data /var/lib/jwp/clock',
    'Run a replicated clock (repeat on other hosts)':
      'jwp clock --peers http://etcd.lan:2379 --advertise alpha.lan:3779',
  },
  flags: {
    ...flagsFrom(clockOptions),
    ...flagsFrom(clockCommandOptions),
    ...flagsFrom(clockPeersOptions),
    ...flagsFrom(tlsOptions),
  },
  async run(_settings, { flags }) {
    const { tlsIdentityFrom } = await import('../secrets/tls-files.js')
    const { givenSecret } = await import('../secrets/given-secret.js')
    const { runClock } = await import('../clock/run-clock.js')
    const { logRenewal, openLogFile, tlsRenewal } = await import('../reload/files-of-a-process.js')
    const { data, peers, advertise, json, logFile } = settingsOf(clockCommandOptions, flags)
    const { file, ...settings } = settingsOf(clockOptions, flags)
    const tlsFiles = settingsOf(tlsOptions, flags)
    const stream = openLogFile(logFile)
    const tls = tlsIdentityFrom(tlsFiles)
    const options = {
      ...settings,
      secret: givenSecret(clockOptions.secret, flags),
      file: data === undefined ? file : join(data, 'clock.json'),
      peers: peers && {
        ...settingsOf(clockPeersOptions, flags),
        etcd: peers,
        advertised: advertise && { host: advertise.hostname, port: advertise.port },
      },
      tls,
      log: { json, stream },
    }
    await runClock(options, (clock) => [
      ...logRenewal(stream),
      ...tlsRenewal(tlsFiles, tls, (renewed) => clock.renewTls(renewed)),
    ])
  },
})
