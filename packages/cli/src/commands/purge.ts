import { whyNoRetentionFilter } from '@jwp/protocol'
import { toggle } from '@jwp/protocol/options'
import { operatorName } from '../shared/access/operator-name.js'
import { CliFailure } from '../shared/failure/cli-failure.js'
import { argument } from '../shared/flags/argument.js'
import { operatorCommand } from '../shared/access/operator-command.js'
import { warnIfLiteral } from '../shared/options/literal-filter.js'
import { operatorOptions } from '../shared/access/operator-options.js'
import { isConfirmed } from '../shared/access/confirm.js'
import { print } from '../shared/terminal/print.js'

export default operatorCommand({
  summary: 'Delete the history and retained messages of topics.',
  description:
    'Deletes all matching messages published so far, on all servers, including those that return later. $broadcast matches\nmessages without a topic. Asks for confirmation on a terminal.\n\nExit codes: 0 done; 1 failed or not yet confirmed; 2 usage; 4 wrong token; 5 server unreachable.',
  usage: 'purge <filter> [flags]',
  examples: { 'Empty a chat room': 'jwp purge chat/lobby' },
  args: { filter: argument({ required: true, description: 'Topic filter, such as chat/#, or $broadcast' }) },
  options: {
    yes: { flag: 'yes', kind: toggle, help: 'Do not ask for confirmation' },
    as: operatorOptions.as,
  },
  shortest: 'jwp purge chat/lobby',
  async run({ filter, yes, as }, server) {
    const whyNot = whyNoRetentionFilter(filter)
    if (whyNot !== undefined) throw CliFailure.usage(whyNot, "jwp purge 'chat/#'")
    warnIfLiteral(filter)
    const question = `Permanently delete all messages of ${filter} on all servers?`
    if (!yes && process.stdin.isTTY && !(await isConfirmed(question)))
      throw CliFailure.usage('not confirmed: nothing was purged', 'jwp purge --help')
    const { index } = await server.ask('/purge', { filter, by: operatorName(as) })
    print(`done: purged at log index ${index}`)
  },
})
