import { visibleText } from '@jwp/protocol'
import type { StrictStatus } from '@jwp/protocol/internal'
import { toggle } from '@jwp/protocol/options'
import { CliFailure } from '../shared/failure/cli-failure.js'
import { argument } from '../shared/flags/argument.js'
import { operatorCommand } from '../shared/access/operator-command.js'
import { namesServer } from '../shared/options/named-server.js'
import { operatorOptions } from '../shared/access/operator-options.js'
import { print, printJson } from '../shared/terminal/print.js'

export default operatorCommand({
  summary: 'Make a server the root of a strict cluster that cannot elect one.',
  description:
    'For when all members are lost, or the record at the clock is. The server begins a new term with its own log, so committed\nmessages that it lacks may be lost. Stop the servers that cannot be reached, then promote the one with the longest log.\n\nIdentify the server by name, host, host:port or local port. The operator token of a local server is found automatically. For a\nremote server, pass --operator-token and use TLS.\n\nExit codes: 0 promoted; 1 not promoted; 2 usage; 4 wrong token; 5 server unreachable.',
  usage: 'promote <server> --accept-loss [flags]',
  examples: { 'Continue with the log of beta': 'jwp promote beta --accept-loss' },
  args: { server: argument({ description: 'Server name, host:port or local port' }) },
  options: {
    acceptLoss: { flag: 'accept-loss', kind: toggle, help: 'Confirm that committed messages may be lost' },
    port: {
      ...operatorOptions.port,
      otherwise: 'the argument names the server',
      help: 'Port of any server; without the argument, that server is promoted',
    },
    json: { flag: 'json', kind: toggle, help: 'Print the result as a JSON object' },
  },
  async run(settings) {
    const { askAsOperator } = await import('../shared/access/ask-as-operator.js')
    const { findServer } = await import('../shared/access/find-server.js')
    const { operatorAnswer } = await import('../shared/access/operator-answer.js')
    if (!namesServer(settings.server, settings))
      throw CliFailure.usage('name the server to promote', 'jwp tree')
    if (!settings.acceptLoss)
      throw CliFailure.usage('a promotion may lose committed messages', 'jwp doctor, then add --accept-loss')
    const response = await askAsOperator(await findServer(settings), '/promote', {
      acceptLoss: true,
    })
    const answer = operatorAnswer(response, 'jwp promote', 'jwp doctor') as Partial<StrictStatus> & {
      server?: string
    }
    if (settings.json) return printJson(answer)
    const condition =
      answer.minInSync === 1 ? '' : `, and commits once ${answer.minInSync} servers are in sync`
    print(visibleText(`${answer.server} is the root in term ${answer.term}${condition}`))
  },
})
