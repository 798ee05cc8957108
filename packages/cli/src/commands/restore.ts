import { Command } from '@oclif/core/command'
import { argument } from '../flags/argument.js'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { prose } from '../flags/prose.js'
import { restoreOptions } from '../options/backup-options.js'

export default class RestoreCommand extends Command {
  static override summary = 'Make the first server of a new network from a backup.'

  static override description =
    prose(`Writes a data folder. Start a server with it, and let the others join that one with empty folders. Servers and sessions
that know what came after the backup are refused: the network that they belong to ends with it.

Exit codes: 0 restored; 1 the file is no whole backup, or the folder cannot be used, and nothing was changed; 2 usage.`)

  static override usage = 'restore <file> --data <folder>'

  static override examples = [
    { description: 'Restore', command: 'jwp restore monday.jwp --data /var/lib/jwp/3781' },
    { description: 'Then start it', command: 'jwp server -lp 3781 --data /var/lib/jwp/3781' },
  ]

  static override args = { file: argument({ required: true, description: 'What jwp backup has written' }) }

  static override flags = flagsFrom(restoreOptions)

  async run(): Promise<void> {
    const { args, flags } = await this.parse(RestoreCommand)
    const { runRestore } = await import('../backup/run-restore.js')
    await runRestore(args.file, settingsOf(restoreOptions, flags).data)
  }
}
