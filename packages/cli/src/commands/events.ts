import { Command } from '@oclif/core/command'
import { count, defineOptions, toggle } from '@jwp/protocol/options'
import { argument } from '../flags/argument.js'
import { prose } from '../flags/prose.js'
import { operatorFlags, operatorOptions, operatorSettings } from '../options/operator-options.js'

const eventsOptions = defineOptions({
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
  host: operatorOptions.host,
  operatorToken: operatorOptions.operatorToken,
  json: { flag: 'json', kind: toggle, help: 'Print JSON lines even on a terminal' },
})

export default class EventsCommand extends Command {
  static override summary = 'Show cluster events: joins, failures, failovers and logins.'

  static override description = prose(
    "Shows events from all servers, or from the one you name. Prints text on a terminal, and JSON lines in a pipe or with --json.\nThe fields match the servers' JSON logs; logins are included as well.\n\nOperator tokens of local servers are found automatically. For remote servers, pass their shared --operator-token and use\nTLS. Clients without the token can subscribe to $sys/events if an ACL rule allows it.\n\nExit codes: 0 done or interrupted; 2 usage; 4 wrong token; 5 server unreachable.",
  )

  static override usage = 'events [<server>] [--follow] [--last <n>] [--json] [flags]'

  static override examples = [
    { description: 'Follow events live', command: 'jwp events --follow' },
    {
      description: 'List lost servers',
      command: `jwp events --last 1000 | jq 'select(.event == "child-lost")'`,
    },
    {
      description: 'Let the user ops subscribe to events',
      command: "jwp access allow subscribe '$sys/events' --who user:ops",
    },
  ]

  static override args = {
    server: argument({ description: 'Show one server only: name, host:port or local port' }),
  }

  static override flags = operatorFlags(eventsOptions)

  async run(): Promise<void> {
    const { args, flags } = await this.parse(EventsCommand)
    const { runEvents } = await import('../events/run-events.js')
    await runEvents({ ...(await operatorSettings(eventsOptions, flags)), server: args.server })
  }
}
