import { Command } from '@oclif/core/command'
import { defineOptions, secretText, text, toggle } from '@jwp/protocol/options'
import { argument } from '../flags/argument.js'
import { prose } from '../flags/prose.js'
import { operatorFlags, operatorOptions, operatorSettings } from '../options/operator-options.js'

const usersOptions = defineOptions({
  port: operatorOptions.port,
  host: operatorOptions.host,
  reason: {
    flag: 'reason',
    kind: text('<text>'),
    otherwise: 'none',
    help: 'With ban and kick: the reason shown to the user',
  },
  newSecret: {
    flag: 'new-secret',
    kind: secretText('<secret>'),
    env: 'JWP_NEW_SECRET',
    file: 'new-secret-file',
    otherwise: 'generated and printed',
    help: 'With passwd: the new password',
  },
  all: { flag: 'all', kind: toggle, help: 'With list: include offline users' },
  operatorToken: operatorOptions.operatorToken,
  as: operatorOptions.as,
  json: { flag: 'json', kind: toggle, help: 'With list and show: print one JSON object' },
})

export default class UsersCommand extends Command {
  static override summary = 'List online users; kick, ban or delete them; reset passwords.'

  static override description = prose(
    '"list" shows each connection\'s user, server, login time and address. "show" prints one user\'s details and backlog. Changes\ncan be made on any server and apply cluster-wide after their log index. "ban", "delete" and "passwd" log the user out with a\nreason. "kick" ends current sessions but allows new logins. A deleted name can be registered again.\n\nThe operator token of a local server is found automatically. For a remote server, pass --operator-token and use TLS.\n\nExit codes: 0 done; 1 failed or not yet confirmed; 2 usage; 4 wrong token; 5 server unreachable.',
  )

  static override usage = 'users [list] | users show|kick|ban|unban|passwd|delete <name> [flags]'

  static override examples = [
    { description: 'List online users', command: 'jwp users' },
    { description: 'Ban a user', command: "jwp users ban aaron --reason 'ask us by mail'" },
    { description: 'Reset a password', command: 'jwp users passwd aaron' },
  ]

  static override args = {
    action: argument({ default: 'list', description: 'list, show, kick, ban, unban, passwd or delete' }),
    name: argument({ description: 'User name' }),
  }

  static override flags = operatorFlags(usersOptions)

  async run(): Promise<void> {
    const { args, flags } = await this.parse(UsersCommand)
    const { runUsers } = await import('../users/run-users.js')
    await runUsers({ ...(await operatorSettings(usersOptions, flags)), action: args.action, name: args.name })
  }
}
