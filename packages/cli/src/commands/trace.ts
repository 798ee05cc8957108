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
  static override summary = 'Follow messages through the network, with the time of each step.'

  static override description =
    prose(`For each message there is a line for each server, in the order in which it came there: when it was received (from a
client, or from a server below), logged, committed, and delivered to the clients of that server, in milliseconds since the
first step. A star marks the root, which gave it its place.

A filter chooses topics, as for "jwp sub"; $broadcast stands for messages without a topic. Of many messages only some are
followed: --rate says how many. What is in them is shown with --bodies only.

On one machine, the tokens are found by themselves. From elsewhere, give the --operator-token that all servers were started with,
and speak TLS. Servers remember nothing for it unless a trace runs, and it ends with this command.

Exit codes: 0 ended as asked; 1 a server cannot trace; 2 usage; 4 wrong token; 5 no server there.`)

  static override usage = 'trace [<filter>] [--rate <n>] [--count <n>] [--bodies] [--json] [flags]'

  static override examples = [
    { description: 'Some of all messages', command: 'jwp trace' },
    { description: 'What concerns the teams', command: `jwp trace 'team/#'` },
    {
      description: 'How long the next hundred messages took, for a script',
      command: `jwp trace --count 100 --json | jq '[.servers[].delivered] | max'`,
    },
  ]

  static override args = {
    filter: argument({ description: 'Topics, such as team/#, or $broadcast (default: all messages)' }),
  }

  static override flags = { ...flagsFrom(traceOptions), ...flagsFrom(tlsOptions) }

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TraceCommand)
    const whyNot = args.filter === undefined ? undefined : whyNoRuleFilter(args.filter)
    if (whyNot !== undefined)
      throw new CliFailure(`${JSON.stringify(args.filter)} is no filter: ${whyNot}`, {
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
