import { Command } from '@oclif/core/command'
import { defineOptions, toggle } from '@jwp/protocol/options'
import { argument } from '../flags/argument.js'
import { prose } from '../flags/prose.js'
import { operatorFlags, operatorOptions, operatorSettings } from '../options/operator-options.js'

const levelOptions = defineOptions({
  port: { ...operatorOptions.port, help: 'Port of any server in the cluster' },
  host: operatorOptions.host,
  operatorToken: operatorOptions.operatorToken,
  as: operatorOptions.as,
  json: { flag: 'json', kind: toggle, help: 'Print the result as a JSON object' },
})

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

  static override flags = operatorFlags(levelOptions)

  async run(): Promise<void> {
    const { args, flags } = await this.parse(LevelCommand)
    const { runLevel } = await import('../level/run-level.js')
    await runLevel({ ...(await operatorSettings(levelOptions, flags)), level: args.level })
  }
}
