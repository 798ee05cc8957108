import { Command } from '@oclif/core/command'
import { defineOptions, duration, toggle } from '@jwp/protocol/options'
import { CliFailure } from '../failure/cli-failure.js'
import { exitCodes } from '../failure/exit-codes.js'
import { argument } from '../flags/argument.js'
import { prose } from '../flags/prose.js'
import { namedServer } from '../options/named-server.js'
import { operatorFlags, operatorOptions, operatorSettings } from '../options/operator-options.js'

const drainOptions = defineOptions({
  exit: { flag: 'exit', kind: toggle, help: 'Stop the server once it is drained' },
  undo: { flag: 'undo', kind: toggle, help: 'Cancel the drain and accept clients and children again' },
  withinMs: {
    flag: 'within',
    kind: duration,
    default: 60_000,
    min: 1,
    help: 'Drain timeout; draining continues in the background afterwards',
  },
  port: {
    ...operatorOptions.port,
    otherwise: 'the argument names the server',
    help: 'Port of the server to drain',
  },
  host: operatorOptions.host,
  operatorToken: operatorOptions.operatorToken,
  json: { flag: 'json', kind: toggle, help: 'Print each change as a line of JSON' },
})

export default class DrainCommand extends Command {
  static override summary = 'Move clients and children off a server before stopping it.'

  static override description = prose(
    'Clients move to other servers and children to another parent. A root steps down. The server remains a replica until it is\nstopped, and redirects new clients. If no other server has capacity, its clients stay and the command reports it.\n\nIdentify the server by name, host:port or local port. The operator token of a local server is found automatically. For a\nremote server, pass --operator-token and use TLS.\n\nExit codes: 0 drained (and stopped, with --exit); 1 timed out or cannot be drained; 2 usage; 4 wrong token;\n5 server unreachable.',
  )

  static override usage = 'drain <server> [--exit | --undo] [flags]'

  static override examples = [
    { description: 'Drain and stop a server', command: 'jwp drain beta --exit' },
    { description: 'Return it to service', command: 'jwp drain beta --undo' },
    {
      description: 'Drain a remote server',
      command:
        'JWP_OPERATOR_TOKEN=ttt jwp drain beta.lan:3781 --tls-cert my.pem --tls-key my.key --tls-ca ca.pem',
    },
  ]

  static override args = {
    server: argument({ description: 'Server name, host:port or local port' }),
  }

  static override flags = operatorFlags(drainOptions)

  async run(): Promise<void> {
    const { args, flags } = await this.parse(DrainCommand)
    const { runDrain } = await import('../drain/run-drain.js')
    const settings = await operatorSettings(drainOptions, flags)
    const server = namedServer(args.server, settings)
    if (server === undefined)
      throw new CliFailure('name the server to drain', {
        advice: 'jwp drain -rp 3781',
        exitCode: exitCodes.usage,
      })
    await runDrain({ ...settings, server })
  }
}
