import { count, toggle } from '@jwp/protocol/options'
import { whyNoRuleFilter } from '@jwp/protocol'
import { argument } from '../shared/flags/argument.js'
import { CliFailure } from '../shared/failure/cli-failure.js'
import { operatorCommand } from '../shared/access/operator-command.js'
import { operatorOptions } from '../shared/access/operator-options.js'

export default operatorCommand({
  summary: 'Trace messages through the cluster with per-hop timings.',
  description:
    'Prints one line per server for each message, in order of arrival: when it was received (from a client or child), logged,\ncommitted and delivered, in milliseconds since the first step. A star marks the root, which assigned its log index.\n\nFilters work as in "jwp sub"; $broadcast matches messages without a topic. Messages are sampled at up to --rate per second.\nPayloads are shown only with --bodies. Servers record traces only while this command runs.\n\nOperator tokens of local servers are found automatically. For remote servers, pass their shared --operator-token and use TLS.\n\nExit codes: 0 done; 1 a server cannot trace; 2 usage; 4 wrong token; 5 server unreachable.',
  usage: 'trace [<filter>] [--rate <n>] [--count <n>] [--bodies] [--json] [flags]',
  examples: {
    'Sample all messages': 'jwp trace',
    'Trace the team topics': `jwp trace 'team/#'`,
    'Print the latency of the next 100 messages': `jwp trace --count 100 --json | jq '[.servers[].delivered] | max'`,
  },
  args: {
    filter: argument({ description: 'Topic filter, such as team/#, or $broadcast (default: all messages)' }),
  },
  options: {
    port: { ...operatorOptions.port, help: 'Port of the server used to discover the others' },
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
  },
  async run(settings) {
    const whyNot = settings.filter === undefined ? undefined : whyNoRuleFilter(settings.filter)
    if (whyNot !== undefined)
      throw CliFailure.usage(
        `invalid filter ${JSON.stringify(settings.filter)}: ${whyNot}`,
        `jwp trace 'team/#'`,
      )
    const { runTrace } = await import('../actions/trace/run-trace.js')
    await runTrace(settings)
  },
})
