import { clientProtocols, clientSorts } from '@jwp/protocol/internal'
import { choice, defineOptions, text, toggle } from '@jwp/protocol/options'
import { operatorName } from '../shared/access/operator-name.js'
import { CliFailure } from '../shared/failure/cli-failure.js'
import { argument } from '../shared/flags/argument.js'
import { operatorCommand } from '../shared/access/operator-command.js'
import { listOptions } from '../shared/options/list-options.js'
import { operatorOptions } from '../shared/access/operator-options.js'

const { json, ...pageOptions } = listOptions

const onlyForList = defineOptions({
  search: {
    flag: 'search',
    kind: text('<text>'),
    otherwise: 'none',
    help: 'Only clients with this text in their id, connection, user or address',
  },
  server: { flag: 'server', kind: text('<name>'), otherwise: 'all', help: 'Only the clients of this server' },
  subscribedTo: {
    flag: 'topic',
    kind: text('<topic>'),
    otherwise: 'none',
    help: 'Only clients with a filter that matches this topic',
  },
  lagging: { flag: 'lagging', kind: toggle, help: 'Only clients with unsent messages' },
  offline: {
    flag: 'offline',
    kind: toggle,
    excludes: ['include-offline'],
    help: 'Only offline MQTT sessions and devices',
  },
  includeOffline: { flag: 'include-offline', kind: toggle, help: 'Add offline MQTT sessions and devices' },
  sort: {
    flag: 'sort',
    kind: choice(...clientSorts),
    otherwise: 'id',
    help: 'Order of the list: by name, or the largest or oldest first',
  },
  ...pageOptions,
})

const onlyForKick = defineOptions({
  reason: {
    flag: 'reason',
    kind: text('<text>'),
    otherwise: 'none',
    help: 'With kick: the reason, for the audit log',
  },
  as: operatorOptions.as,
})

export default operatorCommand({
  summary: 'List connections, inspect or kick one, or explain a missing message.',
  description:
    '"list" shows the connections of every protocol in the cluster. IN FLIGHT counts messages that were sent and are not\nacknowledged. LAG counts those that match the subscriptions and have not been sent; "≤" marks an upper bound. A narrow\nterminal shortens long names; a pipe and --json do not. Servers that did not answer are named on stderr.\n\n"show" adds the filters, the will and the last disconnection, also for an offline session. "why" says whether the client\nwould get a message of a topic (yes, later, maybe or no), and why. "kick" ends one connection; the client may reconnect.\n\nAn id is an MQTT client id, a device name, a connection or a user name. If it is ambiguous, the candidates are listed. Put\n"--" after the flags and before an id that begins with a dash.\n\nExit codes: 0 done, whatever the verdict; 1 failed or unknown id; 2 usage or ambiguous id; 4 wrong token; 5 server unreachable.',
  usage: 'clients [list] | clients show|kick <id> | clients why <id> <topic> [flags]',
  examples: {
    'List all connections': 'jwp clients',
    'Find the slowest subscribers': 'jwp clients --lagging --sort lag',
    'Inspect one client': 'jwp clients show lamp-1',
    'Explain a missing message': 'jwp clients why lamp-1 home/hall/light',
    'End its connection': "jwp clients kick lamp-1 --reason 'stuck'",
  },
  args: {
    action: argument({ default: 'list', description: 'list, show, why or kick' }),
    id: argument({ description: 'Client id, device, connection or user' }),
    topic: argument({ description: 'With why: the topic of the message' }),
  },
  options: {
    user: { flag: 'user', kind: text('<name>'), otherwise: 'all', help: 'Only the clients of this user' },
    protocol: {
      flag: 'protocol',
      kind: choice(...clientProtocols),
      otherwise: 'all',
      help: 'Only the clients of this protocol; the client library speaks JSON',
    },
    ...onlyForList,
    ...onlyForKick,
    json,
  },
  advice: 'jwp clients --include-offline',
  async run(settings, server) {
    const { action, id, topic } = settings
    if (!['list', 'show', 'why', 'kick'].includes(action))
      throw wrong(`unknown action ${JSON.stringify(action)}: expected list, show, why, kick`)
    refuseForeignFlags(action, { ...settings })
    if (action === 'list') {
      if (id !== undefined) throw wrong('"list" takes no id: use "show" or --search')
      const { listClients } = await import('../actions/clients/list-clients.js')
      return listClients(server, settings)
    }
    if (!id) throw wrong(`"${action}" requires an id`)
    const { explainDelivery, kickClient, showClient } = await import('../actions/clients/one-client.js')
    const target = { ...settings, id }
    if (action === 'why') {
      if (!topic) throw wrong('"why" requires a topic after the id')
      return explainDelivery(server, target, topic)
    }
    if (topic !== undefined) throw wrong(`"${action}" takes one id: quote an id that contains spaces`)
    if (action === 'show') return showClient(server, target)
    return kickClient(server, target, { why: settings.reason, by: operatorName(settings.as) })
  },
})

/**
 * Rejects flags that belong to another action. If ignored, `kick ID --server b` could end a connection at another
 * server.
 */
function refuseForeignFlags(action: string, settings: Readonly<Record<string, unknown>>): void {
  for (const [owner, options] of Object.entries({ list: onlyForList, kick: onlyForKick }))
    for (const [name, option] of Object.entries<{ flag: string; env?: string }>(options)) {
      const value = settings[name]
      const isTyped =
        value !== undefined && value !== false && value !== (option.env && process.env[option.env])
      if (isTyped && action !== owner) throw wrong(`--${option.flag} applies only to "${owner}"`)
    }
}

const wrong = (info: string): CliFailure => CliFailure.usage(info, 'jwp clients --help')
