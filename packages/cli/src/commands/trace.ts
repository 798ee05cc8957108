import { Command } from '@oclif/core/command'
import { count, defineOptions, toggle } from '@jwp/protocol/options'
import { whyNoRuleFilter } from '@jwp/protocol'
import { argument } from '../flags/argument.js'
import { CliFailure } from '../failure/cli-failure.js'
import { exitCodes } from '../failure/exit-codes.js'
import { prose } from '../flags/prose.js'
import { operatorFlags, operatorOptions, operatorSettings } from '../options/operator-options.js'

const traceOptions = defineOptions({
  port: { ...operatorOptions.port, help: 'Port of the server used to discover the others' },
  host: operatorOptions.host,
  operatorToken: operatorOptions.operatorToken,
  rate: {
    flag: 'rate',
    kind: count('messages per second'),
    default: 5,
    max: 50,
    help: 'Maximum messages traced per second',
  },
  bodies: { flag: 'bodies', kind: toggle, help: 'Also print message payloads' },
  count: {
    flag: 'count',
    char: 'n',
    kind: count('messages'),
    otherwise: 'until Ctrl-C',
    help: 'Exit after this many messages',
  },
  json: { flag: 'json', kind: toggle, help: 'Print each message as a line of JSON' },
})

export default class TraceCommand extends Command {
  static override summary = 'Trace messages through the cluster with per-hop timings.'

  static override description = prose(
    'Prints one line per server for each message, in order of arrival: when it was received (from a client or child), logged,\ncommitted and delivered, in milliseconds since the first step. A star marks the root, which assigned its log index.\n\nFilters work as in "jwp sub"; $broadcast matches messages without a topic. Messages are sampled at up to --rate per second.\nPayloads are shown only with --bodies. Servers record traces only while this command runs.\n\nOperator tokens of local servers are found automatically. For remote servers, pass their shared --operator-token and use TLS.\n\nExit codes: 0 done; 1 a server cannot trace; 2 usage; 4 wrong token; 5 server unreachable.',
  )

  static override usage = 'trace [<filter>] [--rate <n>] [--count <n>] [--bodies] [--json] [flags]'

  static override examples = [
    { description: 'Sample all messages', command: 'jwp trace' },
    { description: 'Trace the team topics', command: `jwp trace 'team/#'` },
    {
      description: 'Print the latency of the next 100 messages',
      command: `jwp trace --count 100 --json | jq '[.servers[].delivered] | max'`,
    },
  ]

  static override args = {
    filter: argument({ description: 'Topic filter, such as team/#, or $broadcast (default: all messages)' }),
  }

  static override flags = operatorFlags(traceOptions)

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TraceCommand)
    const whyNot = args.filter === undefined ? undefined : whyNoRuleFilter(args.filter)
    if (whyNot !== undefined)
      throw new CliFailure(`invalid filter ${JSON.stringify(args.filter)}: ${whyNot}`, {
        advice: `jwp trace 'team/#'`,
        exitCode: exitCodes.usage,
      })
    const { runTrace } = await import('../trace/run-trace.js')
    await runTrace({ ...(await operatorSettings(traceOptions, flags)), filter: args.filter })
  }
}
