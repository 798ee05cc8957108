import { Command } from '@oclif/core/command'
import { count, defineOptions, toggle } from '@jwp/protocol/options'
import { prose } from '../flags/prose.js'
import { operatorFlags, operatorOptions, operatorSettings } from '../options/operator-options.js'

const logOptions = defineOptions({
  port: { ...operatorOptions.port, help: 'Port of the server whose log to read' },
  host: operatorOptions.host,
  admin: { flag: 'admin', kind: toggle, help: 'Show the audit log: operator changes and who made them' },
  from: {
    flag: 'from',
    kind: count('entries', '<place>'),
    otherwise: 'the last 100 entries',
    help: 'Start at this log index',
    excludes: ['admin'],
  },
  follow: {
    flag: 'follow',
    char: 'f',
    kind: toggle,
    excludes: ['admin'],
    help: 'Follow new entries until Ctrl-C',
  },
  operatorToken: operatorOptions.operatorToken,
  json: { flag: 'json', kind: toggle, help: 'Print each entry as a line of JSON' },
})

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

  static override flags = operatorFlags(logOptions)

  async run(): Promise<void> {
    const { flags } = await this.parse(LogCommand)
    const { runLog } = await import('../log/run-log.js')
    await runLog(await operatorSettings(logOptions, flags))
  }
}
