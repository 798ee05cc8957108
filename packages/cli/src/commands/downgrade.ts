import { downgradeFolder } from '@jwp/server/internal'
import { dataOptions } from '@jwp/server/options'
import { withProgress } from '../actions/backup/with-progress.js'
import { CliFailure } from '../shared/failure/cli-failure.js'
import { defineCommand } from '../shared/flags/define-command.js'
import { print } from '../shared/terminal/print.js'
import { grouped } from '../shared/terminal/readable-numbers.js'

export default defineCommand({
  summary: "Convert a stopped server's data directory for an older release.",
  description:
    "Run it before you roll back to a release of feature level 3 to 6. It converts the history, and needs room for a second\ncopy of it. This release converts the directory again if it is started on it. Run it as the server's user, or as root.\n\nExit codes: 0 converted; 1 directory in use, at level 7, or short of space (nothing was changed); 2 usage.",
  usage: 'downgrade --data <folder>',
  examples: { 'After stopping the server': 'jwp downgrade --data /var/lib/jwp/3781' },
  options: {
    data: {
      flag: dataOptions.path.flag,
      kind: dataOptions.path.kind,
      required: true,
      help: 'Data directory of a stopped server',
    },
  },
  async run({ data }) {
    const { CannotStart } = await import('@jwp/server')
    let bytes = 0
    const converting = downgradeFolder(data, (converted) => (bytes = converted))
    const { messages, warnings } = await withProgress('converting', () => bytes, converting).catch(
      (error: unknown) => {
        if (!(error instanceof CannotStart)) throw error
        throw CliFailure.failed(error.message, 'jwp downgrade --help', error)
      },
    )
    for (const info of warnings) print(`warning: ${info}`)
    print(
      messages === undefined
        ? `the history in ${data} already has the old format`
        : `converted the history in ${data} to the old format: ${grouped(messages)} messages`,
    )
  },
})
