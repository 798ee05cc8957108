import { Command } from '@oclif/core/command'
import { argument } from '../flags/argument.js'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { prose } from '../flags/prose.js'
import { accessOptions } from '../options/access-options.js'
import { tlsOptions } from '../options/tls-options.js'

export default class AccessCommand extends Command {
  static override summary = 'Say who may publish and read which topics.'

  static override description =
    prose(`A rule is about somebody, about publishing or subscribing, and about a filter of topics; $broadcast stands for what
has no topic. Rules that deny win. What no rule is about is allowed, unless the servers run with --access closed. With
reset the rule is withdrawn. A change holds for everything behind its place in the log, at all servers.

On one machine, the token is found by itself. From elsewhere, give the --operator-token of the server, and speak TLS.

Exit codes: 0 done; 1 it was not done, or not yet; 2 usage; 4 wrong token; 5 no server there.`)

  static override usage =
    'access list | access allow|deny|reset publish|subscribe <filter> [--who <who>] [flags]'

  static override examples = [
    { description: 'All rules', command: 'jwp access list' },
    {
      description: 'Nobody without a name publishes news',
      command: "jwp access deny publish 'news/#' --who anonymous",
    },
    { description: 'A secret room', command: 'jwp access deny subscribe team/secret --who user:aaron' },
  ]

  static override args = {
    action: argument({ required: true, description: 'list, allow, deny or reset' }),
    may: argument({ description: 'publish or subscribe' }),
    filter: argument({ description: 'Topics, such as team/#, or $broadcast' }),
  }

  static override flags = { ...flagsFrom(accessOptions), ...flagsFrom(tlsOptions) }

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AccessCommand)
    const { givenSecret } = await import('../secrets/given-secret.js')
    const { tlsIdentityFrom } = await import('../secrets/tls-files.js')
    const { runAccess } = await import('../access/run-access.js')
    await runAccess({
      ...settingsOf(accessOptions, flags),
      ...args,
      token: givenSecret(accessOptions.operatorToken, flags),
      tls: tlsIdentityFrom(settingsOf(tlsOptions, flags)),
    })
  }
}
