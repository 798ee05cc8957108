import { Command } from '@oclif/core/command'
import { argument } from '../flags/argument.js'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { prose } from '../flags/prose.js'
import { levelOptions } from '../options/level-options.js'
import { tlsOptions } from '../options/tls-options.js'

export default class LevelCommand extends Command {
  static override summary = "Show or raise the cluster's feature level."

  static override description = prose(
    'Servers of two versions can share a cluster. New features become available when the feature level is raised. Raise it once\nall servers are upgraded and you will not roll back: older servers are rejected from then on. Without a number, prints the\ncurrent level and the servers that need an upgrade.\n\nThe operator token of a local server is found automatically. For a remote server, pass --operator-token and use TLS.\n\nExit codes: 0 done; 1 failed or not yet confirmed; 2 usage; 4 wrong token; 5 server unreachable.',
  )

  static override usage = 'level [<number>] [-rh <host>] [-rp <port>] [flags]'

  static override examples = [
    { description: 'Show the level and any outdated servers', command: 'jwp level' },
    { description: 'Finish an upgrade', command: 'jwp level 2' },
  ]

  static override args = { level: argument({ description: 'The feature level to raise the cluster to' }) }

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
