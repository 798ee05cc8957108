import { Command } from '@oclif/core/command'
import { defineOptions } from '@jwp/protocol/options'
import { argument } from '../flags/argument.js'
import { prose } from '../flags/prose.js'
import { operatorFlags, operatorOptions, operatorSettings } from '../options/operator-options.js'

const backupOptions = defineOptions({
  port: { ...operatorOptions.port, help: 'Port of any server in the cluster' },
  host: operatorOptions.host,
  operatorToken: operatorOptions.operatorToken,
})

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

  static override flags = operatorFlags(backupOptions)

  async run(): Promise<void> {
    const { args, flags } = await this.parse(BackupCommand)
    const { runBackup } = await import('../backup/run-backup.js')
    await runBackup(args.file, await operatorSettings(backupOptions, flags))
  }
}
