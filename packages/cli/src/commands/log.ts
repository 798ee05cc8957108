import { Command } from '@oclif/core/command'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { prose } from '../flags/prose.js'
import { logOptions } from '../options/log-options.js'
import { tlsOptions } from '../options/tls-options.js'

export default class LogCommand extends Command {
  static override summary = 'Print the replicated log or the audit log.'

  static override description = prose(
    'Prints one entry per line: index, time, kind, publisher and truncated content. Servers keep entries for --retention-age. The\nlast 1,000 operator changes are kept longer; --admin shows them.\n\nThe operator token of a local server is found automatically. For a remote server, pass --operator-token and use TLS.\n\nExit codes: 0 done; 1 cannot read the log; 2 usage; 4 wrong token; 5 server unreachable.',
  )

  static override usage = 'log [--admin | --from <index> --follow] [--json] [flags]'

  static override examples = [
    { description: 'Show the audit log', command: 'jwp log --admin' },
    { description: 'Follow new entries', command: 'jwp log --follow' },
  ]

  static override flags = { ...flagsFrom(logOptions), ...flagsFrom(tlsOptions) }

  async run(): Promise<void> {
    const { flags } = await this.parse(LogCommand)
    const { givenSecret } = await import('../secrets/given-secret.js')
    const { tlsIdentityFrom } = await import('../secrets/tls-files.js')
    const { runLog } = await import('../log/run-log.js')
    await runLog({
      ...settingsOf(logOptions, flags),
      token: givenSecret(logOptions.operatorToken, flags),
      tls: tlsIdentityFrom(settingsOf(tlsOptions, flags)),
    })
  }
}
