import { text, toggle } from '@jwp/protocol/options'
import type { ServerCore } from '@jwp/server/core'
import { operatorName } from '../shared/access/operator-name.js'
import { CliFailure } from '../shared/failure/cli-failure.js'
import { argument } from '../shared/flags/argument.js'
import { operatorCommand } from '../shared/access/operator-command.js'
import { operatorOptions } from '../shared/access/operator-options.js'
import { isConfirmed } from '../shared/access/confirm.js'
import { print, printJson } from '../shared/terminal/print.js'
import { counted } from '../shared/terminal/readable-numbers.js'

type Reports = ReturnType<ServerCore['mqttSessions']>

export default operatorCommand({
  summary: 'List MQTT sessions, or delete them.',
  description:
    '"list" shows the sessions of the cluster, the largest first. "show" adds the subscriptions. "delete" drops sessions with\ntheir pending messages and wills, and disconnects their clients. It asks for confirmation on a terminal. Several users may\nhave the same client id; deleting it then needs --user.\n\nFor lag, wills and the reason of the last disconnection, see "jwp clients show". "jwp clients kick" ends a connection and\nkeeps a persistent session. "jwp events" shows each MQTT login, disconnect and refused subscription.\n\nExit codes: 0 done; 1 failed or not yet confirmed; 2 usage; 4 wrong token; 5 server unreachable.',
  usage: 'sessions [list] | sessions show <client id> | sessions delete [client id] [flags]',
  examples: {
    'List all sessions': 'jwp sessions',
    'Show the subscriptions of one': 'jwp sessions show lamp-1',
    'Delete it': 'jwp sessions delete lamp-1',
    'Delete the offline sessions of a user': 'jwp sessions delete --user anonymous --offline',
  },
  args: {
    action: argument({ description: 'list (default), show or delete' }),
    clientId: argument({ description: 'MQTT client id' }),
  },
  options: {
    user: { flag: 'user', kind: text('<name>'), otherwise: 'all', help: 'Only the sessions of this user' },
    offline: { flag: 'offline', kind: toggle, help: 'Only sessions without a connection' },
    yes: { flag: 'yes', kind: toggle, help: 'Do not ask for confirmation' },
    json: { flag: 'json', kind: toggle, help: 'Print the result as a JSON object' },
    as: operatorOptions.as,
  },
  advice: 'jwp sessions',
  async run({ action = 'list', clientId, user, offline, yes, json, as }, server) {
    if (!['list', 'show', 'delete'].includes(action))
      throw wrong(`unknown action ${JSON.stringify(action)}: expected list, show, delete`)
    if (action === 'list' && clientId !== undefined) throw wrong('"list" takes no client id')
    if (clientId === '' || (action === 'show' && clientId === undefined))
      throw wrong(`"${action}" requires a client id`)
    if (action === 'delete' && clientId === undefined && user === undefined && !offline)
      throw wrong('"delete" requires a client id, --user or --offline')
    const query = new URLSearchParams({
      ...(user !== undefined && { user }),
      ...(clientId !== undefined && { client: clientId }),
      ...(offline && { offline: '' }),
    })
    const { sessions, more } = await server.ask<Reports>(`/sessions?${query.toString()}`)
    if (clientId !== undefined && sessions.length === 0)
      throw CliFailure.failed(
        `no matching session has the client id ${JSON.stringify(clientId)}`,
        'jwp sessions',
      )
    if (action !== 'delete') {
      if (json) return printJson({ sessions, more })
      const { drawSessions } = await import('../actions/usage/draw-usage.js')
      return print(drawSessions(sessions, more))
    }
    if (clientId !== undefined && new Set(sessions.map(({ username }) => username)).size > 1)
      throw CliFailure.usage('several users have this client id: choose one with --user', 'jwp sessions')
    const question = `Delete ${counted(sessions.length + more, 'MQTT session')} with all pending messages?`
    if (!yes && process.stdin.isTTY && sessions.length > 0 && !(await isConfirmed(question)))
      throw CliFailure.usage('not confirmed: nothing was deleted', 'jwp sessions --help')
    const change = { does: action, username: user, clientId, offline, by: operatorName(as) }
    const { index, count } = await server.ask<{ index: number; count: number }>('/sessions', change)
    if (json) printJson({ index, deleted: count })
    else print(`done: deleted ${counted(count, 'session')} at log index ${index}`)
  },
})

const wrong = (info: string): CliFailure => CliFailure.usage(info, 'jwp sessions show lamp-1')
