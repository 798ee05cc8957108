import { Command } from '@oclif/core/command'
import { defineOptions } from '@jwp/protocol/options'
import { dataOptions } from '@jwp/server/options'
import { argument } from '../flags/argument.js'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { prose } from '../flags/prose.js'

const restoreOptions = defineOptions({
  data: {
    flag: dataOptions.path.flag,
    kind: dataOptions.path.kind,
    required: true,
    help: 'Data directory to create; must be empty or missing',
  },
})

export default class RestoreCommand extends Command {
  static override summary = 'Restore a backup into a new data directory.'

  static override description = prose(
    'Start one server on the restored directory, then join the others with empty directories. This creates a new cluster: servers\nand sessions with state newer than the backup are rejected.\n\nExit codes: 0 restored; 1 invalid backup or unusable directory (nothing was changed); 2 usage.',
  )

  static override usage = 'restore <file> --data <folder>'

  static override examples = [
    { description: 'Restore', command: 'jwp restore monday.jwp --data /var/lib/jwp/3781' },
    { description: 'Then start it', command: 'jwp server -lp 3781 --data /var/lib/jwp/3781' },
  ]

  static override args = { file: argument({ required: true, description: 'A file written by jwp backup' }) }

  static override flags = flagsFrom(restoreOptions)

  async run(): Promise<void> {
    const { args, flags } = await this.parse(RestoreCommand)
    const { runRestore } = await import('../backup/run-restore.js')
    await runRestore(args.file, settingsOf(restoreOptions, flags).data)
  }
}
