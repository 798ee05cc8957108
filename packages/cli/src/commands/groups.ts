import { whyNoGroupName, type GroupReport } from '@jwp/protocol'
import { toggle } from '@jwp/protocol/options'
import { operatorName } from '../shared/access/operator-name.js'
import { CliFailure } from '../shared/failure/cli-failure.js'
import { argument } from '../shared/flags/argument.js'
import { operatorCommand } from '../shared/access/operator-command.js'
import { operatorOptions } from '../shared/access/operator-options.js'
import { isConfirmed } from '../shared/access/confirm.js'
import { print, printJson } from '../shared/terminal/print.js'

export default operatorCommand({
  summary: 'List consumer groups and their members, retry dead letters, or delete a group.',
  description:
    'LAG counts the jobs that wait for a member or a retry, and MISSED those that were evicted or expired first. "delete"\nremoves all groups of that name, ends their members and drops their waiting jobs. It asks for confirmation on a terminal.\n"retry" gives the dead letters to that group again, with new attempts. Each is retried once, however often you run it.\n\nExit codes: 0 done; 1 failed or not yet confirmed; 2 usage; 4 wrong token; 5 server unreachable.',
  usage: 'groups [list] | groups show|retry|delete <name> [flags]',
  examples: {
    'List all groups': 'jwp groups',
    'Show the members of one': 'jwp groups show mailer',
    'Run its dead letters again': 'jwp groups retry mailer',
    'Delete it': 'jwp groups delete mailer',
  },
  args: {
    action: argument({ description: 'list (default), show, retry or delete' }),
    name: argument({ description: 'Name of the group' }),
  },
  options: {
    yes: { flag: 'yes', kind: toggle, help: 'Do not ask for confirmation' },
    json: { flag: 'json', kind: toggle, help: 'Print the result as a JSON object' },
    as: operatorOptions.as,
  },
  advice: 'jwp groups',
  async run({ action = 'list', name, yes, json, as }, server) {
    if (!['list', 'show', 'retry', 'delete'].includes(action))
      throw wrong(`unknown action ${JSON.stringify(action)}: expected list, show, retry, delete`)
    if (action === 'list') {
      if (name !== undefined) throw wrong('"list" takes no name')
    } else {
      const whyNot = name === undefined ? `"${action}" requires a group name` : whyNoGroupName(name)
      if (whyNot !== undefined) throw wrong(whyNot)
    }
    const change = { does: action, name, by: operatorName(as) }
    if (action === 'retry') {
      const { index, count } = await server.ask<{ index: number; count: number }>('/groups', change)
      if (json) return printJson({ index, count })
      return print(
        `done: ${count} dead ${count === 1 ? 'letter' : 'letters'} queued again at log index ${index}`,
      )
    }
    if (action === 'delete') {
      const question = `Delete the group ${JSON.stringify(name)} and drop its waiting jobs?`
      if (!yes && process.stdin.isTTY && !(await isConfirmed(question)))
        throw CliFailure.usage('not confirmed: nothing was deleted', 'jwp groups --help')
      const { index } = await server.ask('/groups', change)
      return json ? printJson({ index }) : print(`done: deleted at log index ${index}`)
    }
    const all = await server.ask<{ groups: readonly GroupReport[] }>('/groups')
    const groups = all.groups.filter((group) => name === undefined || group.name === name)
    if (name !== undefined && groups.length === 0)
      throw CliFailure.failed(`there is no group ${JSON.stringify(name)}`, 'jwp groups')
    if (json) return printJson({ groups })
    const { drawGroups, drawMembers } = await import('../actions/groups/draw-groups.js')
    print(name === undefined ? drawGroups(groups) : groups.map(drawMembers).join('\n\n'))
  },
})

const wrong = (info: string): CliFailure => CliFailure.usage(info, 'jwp groups show mailer')
