import { Command } from '@oclif/core/command'
import { argument } from '../flags/argument.js'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { prose } from '../flags/prose.js'
import { tlsOptions } from '../options/tls-options.js'
import { usersOptions } from '../options/users-options.js'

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

  static override flags = { ...flagsFrom(usersOptions), ...flagsFrom(tlsOptions) }

  async run(): Promise<void> {
    const { args, flags } = await this.parse(UsersCommand)
    const { givenSecret } = await import('../secrets/given-secret.js')
    const { tlsIdentityFrom } = await import('../secrets/tls-files.js')
    const { runUsers } = await import('../users/run-users.js')
    await runUsers({
      ...settingsOf(usersOptions, flags),
      action: args.action,
      name: args.name,
      newSecret: givenSecret(usersOptions.newSecret, flags),
      token: givenSecret(usersOptions.operatorToken, flags),
      tls: tlsIdentityFrom(settingsOf(tlsOptions, flags)),
    })
  }
}
