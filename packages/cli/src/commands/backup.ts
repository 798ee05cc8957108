import { Command } from '@oclif/core/command'
import { argument } from '../flags/argument.js'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { prose } from '../flags/prose.js'
import { backupOptions } from '../options/backup-options.js'
import { tlsOptions } from '../options/tls-options.js'

export default class BackupCommand extends Command {
  static override summary = 'Back up a running cluster to a file.'

  static override description = prose(
    'Writes a consistent snapshot without stopping the server: users, ACLs, retained messages, the retained log and the backlogs\nof offline users. An existing file is replaced only after the new one is complete and verified. The file is sensitive: protect\nit like a secret. Use jwp restore to start a new cluster from it.\n\nThe operator token of a local server is found automatically. For a remote server, pass --operator-token and use TLS.\n\nExit codes: 0 written; 1 failed (an existing file is unchanged); 2 usage; 4 wrong token; 5 server unreachable.',
  )

  static override usage = 'backup <file> [-rh <host>] [-rp <port>] [flags]'

  static override examples = [
    { description: 'Back up the local cluster', command: 'jwp backup monday.jwp' },
    { description: "Show a backup's header", command: 'head -1 monday.jwp' },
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
