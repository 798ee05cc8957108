import { Command } from '@oclif/core/command'
import { defineOptions, text, toggle } from '@jwp/protocol/options'
import { argument } from '../flags/argument.js'
import { prose } from '../flags/prose.js'
import { operatorFlags, operatorOptions, operatorSettings } from '../options/operator-options.js'

const accessOptions = defineOptions({
  port: operatorOptions.port,
  host: operatorOptions.host,
  who: {
    flag: 'who',
    kind: text('<who>'),
    default: 'everyone',
    help: 'Principal of the rule: everyone, anonymous or user:NAME',
  },
  operatorToken: operatorOptions.operatorToken,
  as: operatorOptions.as,
  json: { flag: 'json', kind: toggle, help: 'Print the rules as one JSON object' },
})

export default class AccessCommand extends Command {
  static override summary = 'Manage ACLs: who may publish or subscribe to which topics.'

  static override description = prose(
    'A rule names a principal, an operation (publish or subscribe) and a topic filter; $broadcast matches messages without a\ntopic. Deny rules win. Anything no rule matches is allowed, unless the servers run with --access closed. "reset" removes a\nrule. A change applies on all servers to everything after its log index.\n\nThe operator token of a local server is found automatically. For a remote server, pass --operator-token and use TLS.\n\nExit codes: 0 done; 1 failed or not yet confirmed; 2 usage; 4 wrong token; 5 server unreachable.',
  )

  static override usage =
    'access list | access allow|deny|reset publish|subscribe <filter> [--who <who>] [flags]'

  static override examples = [
    { description: 'List all rules', command: 'jwp access list' },
    {
      description: 'Stop anonymous clients from publishing news',
      command: "jwp access deny publish 'news/#' --who anonymous",
    },
    {
      description: 'Hide a topic from one user',
      command: 'jwp access deny subscribe team/secret --who user:aaron',
    },
  ]

  static override args = {
    action: argument({ required: true, description: 'list, allow, deny or reset' }),
    may: argument({ description: 'publish or subscribe' }),
    filter: argument({ description: 'Topic filter, such as team/#, or $broadcast' }),
  }

  static override flags = operatorFlags(accessOptions)

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AccessCommand)
    const { runAccess } = await import('../access/run-access.js')
    await runAccess({ ...(await operatorSettings(accessOptions, flags)), ...args })
  }
}
