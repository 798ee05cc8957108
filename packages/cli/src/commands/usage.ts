import { toggle } from '@jwp/protocol/options'
import type { ServerCore } from '@jwp/server/core'
import { operatorName } from '../shared/access/operator-name.js'
import { CliFailure } from '../shared/failure/cli-failure.js'
import { argument } from '../shared/flags/argument.js'
import { operatorCommand } from '../shared/access/operator-command.js'
import { operatorOptions } from '../shared/access/operator-options.js'
import { isConfirmed } from '../shared/access/confirm.js'
import { print, printJson } from '../shared/terminal/print.js'
import { counted } from '../shared/terminal/readable-numbers.js'

/**
 * The kinds of data that `jwp usage clear` removes, in order. MQTT sessions come first, because they can keep a
 * consumer group alive.
 */
const nouns: Readonly<Record<string, string>> = {
  sessions: 'MQTT session',
  retained: 'retained message',
  devices: 'offline device',
  groups: 'consumer group',
}

export default operatorCommand({
  summary: 'Show who uses how much of each quota, or remove what a user has stored.',
  description:
    'Connection quotas are those of the server that is asked; the others cover the cluster. "clear" removes the user\'s MQTT\nsessions, retained messages, offline devices and consumer groups, or one of these kinds. Their pending messages are lost. It\nasks for confirmation on a terminal.\n\nExit codes: 0 done; 1 failed or not yet confirmed; 2 usage; 4 wrong token; 5 server unreachable.',
  usage: 'usage [list] | usage show <user> | usage clear <user> [kind] [flags]',
  examples: {
    'List the quotas with their heaviest users': 'jwp usage',
    'Show what one user holds': 'jwp usage show anonymous',
    'Remove its retained messages': 'jwp usage clear anonymous retained',
  },
  args: {
    action: argument({ description: 'list (default), show or clear' }),
    user: argument({ description: 'User name' }),
    kind: argument({ description: 'With clear: sessions, retained, devices or groups; by default all' }),
  },
  options: {
    yes: { flag: 'yes', kind: toggle, help: 'Do not ask for confirmation' },
    json: { flag: 'json', kind: toggle, help: 'Print the result as a JSON object' },
    as: operatorOptions.as,
  },
  advice: 'jwp usage',
  async run({ action = 'list', user, kind, yes, json, as, ...place }, server) {
    if (!['list', 'show', 'clear'].includes(action))
      throw wrong(`unknown action ${JSON.stringify(action)}: expected list, show, clear`)
    if (action === 'list' ? user !== undefined : !user)
      throw wrong(action === 'list' ? '"list" takes no user name' : `"${action}" requires a user name`)
    if (kind !== undefined && (action !== 'clear' || !Object.hasOwn(nouns, kind)))
      throw wrong(`only "clear" takes a kind, which is one of ${Object.keys(nouns).join(', ')}`)
    if (action !== 'clear') {
      const query = user === undefined ? '' : `?user=${encodeURIComponent(user)}`
      const answer = await server.ask<{ quotas: ReturnType<ServerCore['usage']> }>(`/usage${query}`)
      const { withClusterRefusals } = await import('../actions/usage/cluster-refusals.js')
      const quotas = await withClusterRefusals(answer.quotas, place)
      if (json) return printJson({ quotas })
      const { drawUsage } = await import('../actions/usage/draw-usage.js')
      return print(drawUsage(quotas, user !== undefined))
    }
    const kinds = kind === undefined ? Object.keys(nouns) : [kind]
    const question = `Remove all ${kinds.map((each) => `${nouns[each]}s`).join(', ')} of ${JSON.stringify(user)}?`
    if (!yes && process.stdin.isTTY && !(await isConfirmed(question)))
      throw CliFailure.usage('not confirmed: nothing was removed', 'jwp usage --help')
    const removed: Record<string, number> = {}
    for (const each of kinds) {
      const change = { does: action, kind: each, username: user, by: operatorName(as) }
      removed[each] = (await server.ask<{ count: number }>('/usage', change)).count
      if (!json) print(`removed ${counted(removed[each], nouns[each]!)}`)
    }
    if (json) printJson({ removed })
  },
})

const wrong = (info: string): CliFailure => CliFailure.usage(info, 'jwp usage show anonymous')
