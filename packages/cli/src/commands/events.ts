import { count, toggle } from '@jwp/protocol/options'
import { argument } from '../shared/flags/argument.js'
import { operatorCommand } from '../shared/access/operator-command.js'
import { operatorOptions } from '../shared/access/operator-options.js'

export default operatorCommand({
  summary: 'Show cluster events: joins, failures, failovers and logins.',
  description:
    "Shows events from all servers, or from the one you name. Prints text on a terminal, and JSON lines in a pipe or with --json.\nThe fields match the servers' JSON logs.\n\nClients of every protocol, including MQTT, cause the events login, disconnect (with its reason) and subscription-refused.\nA server limits their rate, and counts those that it leaves out in client-events-suppressed.\n\nOperator tokens of local servers are found automatically. For remote servers, pass their shared --operator-token and use\nTLS. Clients without the token can subscribe to $sys/events, and to $sys/clients for connects and disconnects, if an ACL\nrule allows it.\n\nExit codes: 0 done or interrupted; 2 usage; 4 wrong token; 5 server unreachable.",
  usage: 'events [<server>] [--follow] [--last <n>] [--json] [flags]',
  examples: {
    'Follow events live': 'jwp events --follow',
    'List lost servers': `jwp events --last 1000 | jq 'select(.event == "child-lost")'`,
    'Let the user ops subscribe to events': "jwp access allow subscribe '$sys/events' --who user:ops",
    'Let it follow connects and disconnects': "jwp access allow subscribe '$sys/clients' --who user:ops",
  },
  args: {
    server: argument({ description: 'Show one server only: name, host:port or local port' }),
  },
  options: {
    follow: {
      flag: 'follow',
      char: 'f',
      kind: toggle,
      help: 'Follow new events until Ctrl-C',
    },
    last: {
      flag: 'last',
      kind: count('events'),
      default: 20,
      help: 'Number of past events to print first; each server keeps the last 1000',
    },
    port: { ...operatorOptions.port, help: 'Port of the server used to discover the others' },
    json: { flag: 'json', kind: toggle, help: 'Print JSON lines even on a terminal' },
  },
  async run(settings) {
    const { runEvents } = await import('../actions/events/run-events.js')
    await runEvents(settings)
  },
})
