import { Command } from '@oclif/core/command'
import { argument } from '../flags/argument.js'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { prose } from '../flags/prose.js'
import { backupOptions } from '../options/backup-options.js'
import { tlsOptions } from '../options/tls-options.js'

export default class BackupCommand extends Command {
  static override summary = 'Copy all that a running network knows into one file.'

  static override description =
    prose(`The file has the users, the rules, what is retained, the log as far as it is kept, and what is owed to users who are
away: all of one moment, while the server goes on. It takes the place of an older file of that name once it is whole, and
was read back. Keep it as you keep secrets. jwp restore makes a new network of it.

On one machine, the token is found by itself. From elsewhere, give the --operator-token of the server, and speak TLS.

Exit codes: 0 written; 1 there is no new file, and an older one is as it was; 2 usage; 4 wrong token; 5 no server there.`)

  static override usage = 'backup <file> [-rh <host>] [-rp <port>] [flags]'

  static override examples = [
    { description: 'Of the network of this machine', command: 'jwp backup monday.jwp' },
    { description: 'What a file is', command: 'head -1 monday.jwp' },
  ]

  static override args = { file: argument({ required: true, description: 'The file to write' }) }

  static override flags = { ...flagsFrom(backupOptions), ...flagsFrom(tlsOptions) }

  async run(): Promise<void> {
    const { args, flags } = await this.parse(BackupCommand)
    const { givenSecret } = await import('../secrets/given-secret.js')
    const { tlsIdentityFrom } = await import('../secrets/tls-files.js')
    const { runBackup } = await import('../backup/run-backup.js')
    await runBackup(args.file, {
      ...settingsOf(backupOptions, flags),
      token: givenSecret(backupOptions.operatorToken, flags),
      tls: tlsIdentityFrom(settingsOf(tlsOptions, flags)),
    })
  }
}
