import { Command } from '@oclif/core/command'
import { CliFailure } from '../failure/cli-failure.js'
import { exitCodes } from '../failure/exit-codes.js'
import { argument } from '../flags/argument.js'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { prose } from '../flags/prose.js'
import { namedServer } from '../options/named-server.js'
import { drainOptions } from '../options/drain-options.js'
import { tlsOptions } from '../options/tls-options.js'

export default class DrainCommand extends Command {
  static override summary = 'Empty a server, so that nobody notices when it stops.'

  static override description =
    prose(`The clients of the server go to other servers, and the servers below it to another parent. If it is the root, another
server becomes the root. It stays a member of the network, with a copy of everything, until it is stopped. Clients that
come meanwhile are sent on. Where no other server has room, they stay, and the command says so.

A server is named by its name, by host and port, or by its port on this machine. On one machine, the token is found by
itself. From elsewhere, give the --operator-token of the server, and speak TLS.

Exit codes: 0 drained, and stopped with --exit; 1 not drained in time, or it cannot be; 2 usage; 4 wrong token;
5 no server there.`)

  static override usage = 'drain <server> [--exit | --undo] [flags]'

  static override examples = [
    { description: 'Before a machine is taken away', command: 'jwp drain beta --exit' },
    { description: 'It stays after all', command: 'jwp drain beta --undo' },
    {
      description: 'From another machine',
      command:
        'JWP_OPERATOR_TOKEN=ttt jwp drain beta.lan:3781 --tls-cert my.pem --tls-key my.key --tls-ca ca.pem',
    },
  ]

  static override args = {
    server: argument({ description: 'Its name, host:port, or a port of this machine' }),
  }

  static override flags = { ...flagsFrom(drainOptions), ...flagsFrom(tlsOptions) }

  async run(): Promise<void> {
    const { args, flags } = await this.parse(DrainCommand)
    const { givenSecret } = await import('../secrets/given-secret.js')
    const { tlsIdentityFrom } = await import('../secrets/tls-files.js')
    const { runDrain } = await import('../drain/run-drain.js')
    const settings = settingsOf(drainOptions, flags)
    const server = namedServer(args.server, settings)
    if (server === undefined)
      throw new CliFailure('name the server to drain', {
        advice: 'jwp drain -rp 3781',
        exitCode: exitCodes.usage,
      })
    await runDrain({
      ...settings,
      server,
      token: givenSecret(drainOptions.operatorToken, flags),
      tls: tlsIdentityFrom(settingsOf(tlsOptions, flags)),
    })
  }
}
