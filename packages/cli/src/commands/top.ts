import { Command } from '@oclif/core/command'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { prose } from '../flags/prose.js'
import { tlsOptions } from '../options/tls-options.js'
import { topOptions } from '../options/top-options.js'

export default class TopCommand extends Command {
  static override summary = 'Monitor message rates, slow subscribers and log retention.'

  static override description = prose(
    "Shows messages per second by server and for the busiest topics, slow subscribers, and why the oldest log entry is still\nretained. A star marks the root. LINE is the round-trip time to the parent, BEHIND counts entries not yet applied, and WAITING\ncounts entries without a log index.\n\nPress a column's first letter to sort by it, or q to quit. Servers are polled and keep no extra counters.\n\nOperator tokens of local servers are found automatically. For remote servers, pass their shared --operator-token and use TLS.\n\nExit codes: 0 done; 2 usage; 4 wrong token; 5 server unreachable.",
  )

  static override usage = 'top [-rp <port>] [--every <time>] [--count <n>] [--json] [flags]'

  static override examples = [
    { description: 'Monitor the local cluster', command: 'jwp top' },
    {
      description: 'Print the busiest topic over ten seconds as JSON',
      command: `jwp top --every 10s --count 1 --json | jq '.topics[0]'`,
    },
  ]

  static override flags = { ...flagsFrom(topOptions), ...flagsFrom(tlsOptions) }

  async run(): Promise<void> {
    const { flags } = await this.parse(TopCommand)
    const { every, ...settings } = settingsOf(topOptions, flags)
    const { givenSecret } = await import('../secrets/given-secret.js')
    const { tlsIdentityFrom } = await import('../secrets/tls-files.js')
    const { runTop } = await import('../top/run-top.js')
    await runTop({
      ...settings,
      everyMs: every,
      token: givenSecret(topOptions.operatorToken, flags),
      tls: tlsIdentityFrom(settingsOf(tlsOptions, flags)),
    })
  }
}
