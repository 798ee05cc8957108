import { Command } from '@oclif/core/command'
import { argument } from '../flags/argument.js'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { prose } from '../flags/prose.js'
import { levelOptions } from '../options/level-options.js'
import { tlsOptions } from '../options/tls-options.js'

export default class LevelCommand extends Command {
  static override summary = 'End an upgrade: let the network use what only newer servers know.'

  static override description =
    prose(`Servers of two versions can be in one network. What only the newer ones know begins when the network comes to a new
level. Raise it when all servers are upgraded and you will not go back: from then on older servers are refused, and say
why. Without a number the command tells the level, and which servers are behind.

On one machine, the token is found by itself. From elsewhere, give the --operator-token of the server, and speak TLS.

Exit codes: 0 done; 1 it was not raised, or not yet; 2 usage; 4 wrong token; 5 no server there.`)

  static override usage = 'level [<number>] [-rh <host>] [-rp <port>] [flags]'

  static override examples = [
    { description: 'Where the network is, and who is behind', command: 'jwp level' },
    { description: 'All servers are upgraded, and stay so', command: 'jwp level 2' },
  ]

  static override args = { level: argument({ description: 'The level that the network comes to' }) }

  static override flags = { ...flagsFrom(levelOptions), ...flagsFrom(tlsOptions) }

  async run(): Promise<void> {
    const { args, flags } = await this.parse(LevelCommand)
    const { givenSecret } = await import('../secrets/given-secret.js')
    const { tlsIdentityFrom } = await import('../secrets/tls-files.js')
    const { runLevel } = await import('../level/run-level.js')
    await runLevel({
      ...settingsOf(levelOptions, flags),
      level: args.level,
      token: givenSecret(levelOptions.operatorToken, flags),
      tls: tlsIdentityFrom(settingsOf(tlsOptions, flags)),
    })
  }
}
