import { dataOptions } from '@jwp/server/options'
import { withProgress } from '../actions/backup/with-progress.js'
import { argument } from '../shared/flags/argument.js'
import { defineCommand } from '../shared/flags/define-command.js'
import { CliFailure } from '../shared/failure/cli-failure.js'
import { print, printWarning } from '../shared/terminal/print.js'

/** The releases that stored no settings. */
const withoutSettings = /^0\.[0-4]\./

export default defineCommand({
  summary: 'Restore a backup into a new data directory.',
  description:
    'Start one server on the restored directory, then join the others with empty directories. This creates a new cluster: servers\nand sessions with state newer than the backup are rejected. Run as root, it gives the files to the owner of the directory.\n\nExit codes: 0 restored; 1 invalid backup or unusable directory (nothing was changed); 2 usage.',
  usage: 'restore <file> --data <folder>',
  examples: {
    Restore: 'jwp restore monday.jwp --data /var/lib/jwp/3781',
    'Then start it': 'jwp server -lp 3781 --data /var/lib/jwp/3781',
  },
  args: { file: argument({ required: true, description: 'A file written by jwp backup' }) },
  options: {
    data: {
      flag: dataOptions.path.flag,
      kind: dataOptions.path.kind,
      required: true,
      help: 'Data directory to create; must be empty or missing',
    },
  },
  async run({ file, data }) {
    const { CannotStart } = await import('@jwp/server')
    const { NoBackup, restoreBackup } = await import('@jwp/server/internal')
    let bytes = 0
    const restoring = restoreBackup(file, data, (restored) => (bytes = restored))
    const { made, server, software } = await withProgress('restoring', () => bytes, restoring).catch(
      (error: unknown) => {
        if (!(error instanceof NoBackup) && !(error instanceof CannotStart)) throw error
        throw CliFailure.failed(error.message, 'jwp restore --help', error)
      },
    )
    print(`restored the backup of ${server}, taken at ${made}, to ${data}`)
    print(`start a server with it: jwp server -lp <port> --data ${data}`)
    if (withoutSettings.test(software))
      printWarning(
        `a backup of release ${software} does not say who gets in: start that server with the cluster's --anonymous, --registration and --access, or its topics are open`,
      )
  },
})
