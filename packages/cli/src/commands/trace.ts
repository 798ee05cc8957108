import { Command } from '@oclif/core/command'
import { whyNoRuleFilter } from '@jwp/protocol'
import { argument } from '../flags/argument.js'
import { CliFailure } from '../failure/cli-failure.js'
import { exitCodes } from '../failure/exit-codes.js'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { prose } from '../flags/prose.js'
import { tlsOptions } from '../options/tls-options.js'
import { traceOptions } from '../options/trace-options.js'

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

  static override flags = { ...flagsFrom(traceOptions), ...flagsFrom(tlsOptions) }

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TraceCommand)
    const whyNot = args.filter === undefined ? undefined : whyNoRuleFilter(args.filter)
    if (whyNot !== undefined)
      throw new CliFailure(`invalid filter ${JSON.stringify(args.filter)}: ${whyNot}`, {
        advice: `jwp trace 'team/#'`,
        exitCode: exitCodes.usage,
      })
    const { givenSecret } = await import('../secrets/given-secret.js')
    const { tlsIdentityFrom } = await import('../secrets/tls-files.js')
    const { runTrace } = await import('../trace/run-trace.js')
    await runTrace({
      ...settingsOf(traceOptions, flags),
      filter: args.filter,
      token: givenSecret(traceOptions.operatorToken, flags),
      tls: tlsIdentityFrom(settingsOf(tlsOptions, flags)),
    })
  }
}
