import { join } from 'node:path'
import { clockOptions, clockPeersOptions } from '@jwp/clock-server/options'
import { Command } from '@oclif/core/command'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { prose } from '../flags/prose.js'
import { clockCommandOptions } from '../options/clock-command-options.js'
import { tlsOptions } from '../options/tls-options.js'

export default class ClockCommand extends Command {
  static override summary = "Start the clock, the cluster's timestamp service."

  static override description = prose(
    'Timestamps are unique and increasing, even across restarts: the clock persists an upper bound, the ceiling, before it issues\nany timestamp below it. While the clock is unreachable, the cluster falls back to hybrid time and logs a warning.\n\nWith --peers, several clocks elect a leader and store the ceiling in etcd. Standbys redirect requests to the leader and take\nover if it fails. While etcd is unreachable, a clock waits and logs a warning.\n\nAny client can request a timestamp with the line {"command":"GET_TIME"}.\n\nExit codes: 0 graceful shutdown; 1 cannot persist the ceiling; 2 usage; 3 cannot listen. An etcd outage does not stop the\nclock: /healthz returns 503.',
  )

  static override usage = 'clock [-lp <port>] [flags]'

  static override examples = [
    { description: 'Listen on the port that servers use by default', command: 'jwp clock -lp 3779' },
    {
      description: 'Store the ceiling in a given directory',
      command: 'jwp clock --data /var/lib/jwp/clock',
    },
    {
      description: 'Run a replicated clock (repeat on other hosts)',
      command: 'jwp clock --peers http://etcd.lan:2379 --advertise alpha.lan:3779',
    },
  ]

  static override flags = {
    ...flagsFrom(clockOptions),
    ...flagsFrom(clockCommandOptions),
    ...flagsFrom(clockPeersOptions),
    ...flagsFrom(tlsOptions),
  }

  async run(): Promise<void> {
    const { flags } = await this.parse(ClockCommand)
    const { tlsIdentityFrom } = await import('../secrets/tls-files.js')
    const { runClock } = await import('../clock/run-clock.js')
    const { logRenewal, openLogFile, tlsRenewal } = await import('../reload/files-of-a-process.js')
    const { data, peers, advertise, json, logFile } = settingsOf(clockCommandOptions, flags)
    const { file, ...settings } = settingsOf(clockOptions, flags)
    const tlsFiles = settingsOf(tlsOptions, flags)
    const stream = openLogFile(logFile)
    const tls = tlsIdentityFrom(tlsFiles)
    const options = {
      ...settings,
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
  }
}
