import { Command } from '@oclif/core/command'
import { argument } from '../flags/argument.js'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { prose } from '../flags/prose.js'
import { tlsOptions } from '../options/tls-options.js'
import { usersOptions } from '../options/users-options.js'

export default class UsersCommand extends Command {
  static override summary = 'Say who is online, end sessions, ban users, change secrets, remove accounts.'

  static override description =
    prose(`"list" shows who is connected where, since when and from which address; "show" tells what is known of one user, and what
waits for it. A change is made at any server and holds in the whole network behind its place in the log: a user who is
banned, deleted or has got another secret is logged out there, and told why. "kick" ends the sessions that there are;
the user may log in again. A name that was deleted is free.

On one machine, the token is found by itself. From elsewhere, give the --operator-token of the network, and speak TLS.

Exit codes: 0 done; 1 it was not done, or not yet; 2 usage; 4 wrong token; 5 no server there.`)

  static override usage = 'users [list] | users show|kick|ban|unban|passwd|delete <name> [flags]'

  static override examples = [
    { description: 'Who is online', command: 'jwp users' },
    { description: 'Keep somebody out', command: "jwp users ban aaron --reason 'ask us by mail'" },
    { description: 'Somebody has forgotten the secret', command: 'jwp users passwd aaron' },
  ]

  static override args = {
    action: argument({ default: 'list', description: 'list, show, kick, ban, unban, passwd or delete' }),
    name: argument({ description: 'The user' }),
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
