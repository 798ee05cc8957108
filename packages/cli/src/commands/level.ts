import { newestLevel } from '@jwp/protocol'
import { toggle } from '@jwp/protocol/options'
import { argument } from '../shared/flags/argument.js'
import { operatorCommand } from '../shared/access/operator-command.js'
import { operatorOptions } from '../shared/access/operator-options.js'
import { operatorName } from '../shared/access/operator-name.js'
import { CliFailure } from '../shared/failure/cli-failure.js'
import { print, printJson } from '../shared/terminal/print.js'

export default operatorCommand({
  summary: "Show or raise the cluster's feature level.",
  description:
    'Servers of two versions can share a cluster. New features become available when the feature level rises, and older\nservers are rejected from then on. It rises by itself a minute after all servers are upgraded, unless they run with\n--level keep. With a number, raises it to at least that level now. Without a number, prints the current level, the version of each server, and the servers that need an upgrade.\n\nThe operator token of a local server is found automatically. For a remote server, pass --operator-token and use TLS.\n\nExit codes: 0 done; 1 failed or not yet confirmed; 2 usage; 4 wrong token; 5 server unreachable.',
  usage: 'level [<number>] [-rh <host>] [-rp <port>] [flags]',
  examples: {
    'Show the level and any outdated servers': 'jwp level',
    'Finish an upgrade under --level keep': `jwp level ${newestLevel}`,
  },
  args: { level: argument({ description: 'The feature level to raise the cluster to' }) },
  options: {
    port: { ...operatorOptions.port, help: 'Port of any server in the cluster' },
    as: operatorOptions.as,
    json: { flag: 'json', kind: toggle, help: 'Print the result as a JSON object' },
  },
  advice: 'jwp level',
  async run({ level, as, json }, server) {
    const { raiseLevel, readLevel } = await import('../actions/level/level-requests.js')
    if (level === undefined) {
      const { describeLevel } = await import('../actions/level/describe-level.js')
      const answer = await readLevel(server)
      return json ? printJson(answer) : print(describeLevel(answer))
    }
    const answer = await raiseLevel(server, levelFrom(level), operatorName(as))
    if (json) printJson(answer)
    else print(`done: the cluster is at feature level ${answer.level ?? level}`)
  },
})

function levelFrom(text: string): number {
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text)
  throw CliFailure.usage(
    `${JSON.stringify(text)} is not a feature level`,
    'jwp level, to see which level the servers support',
  )
}
