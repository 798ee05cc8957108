import { count, duration, toggle } from '@jwp/protocol/options'
import { operatorCommand } from '../shared/access/operator-command.js'
import { operatorOptions } from '../shared/access/operator-options.js'

export default operatorCommand({
  summary: 'Monitor message rates, slow subscribers and log retention.',
  description:
    "Shows messages per second by server and for the busiest topics, slow subscribers, and why the oldest log entry is still\nretained. A star marks the root. LINK is the one-way latency to the parent, BEHIND counts entries not yet applied, and WAITING\ncounts entries without a log index.\n\nPress a column's first letter to sort by it (p for CPU), or q to quit. Servers are polled and keep no extra counters.\n\nOperator tokens of local servers are found automatically. For remote servers, pass their shared --operator-token and use TLS.\n\nExit codes: 0 done; 2 usage; 4 wrong token; 5 server unreachable.",
  usage: 'top [-rp <port>] [--every <time>] [--count <n>] [--json] [flags]',
  examples: {
    'Monitor the local cluster': 'jwp top',
    'Print the busiest topic over ten seconds as JSON': `jwp top --every 10s --count 1 --json | jq '.topics[0]'`,
  },
  options: {
    port: { ...operatorOptions.port, help: 'Port of the server used to discover the others' },
    everyMs: {
      flag: 'every',
      char: 'd',
      kind: duration,
      default: 1_000,
      min: 100,
      help: 'Refresh interval',
    },
    count: {
      flag: 'count',
      char: 'n',
      kind: count('pictures'),
      otherwise: 'until q or Ctrl-C',
      help: 'Exit after this many samples',
    },
    json: { flag: 'json', kind: toggle, help: 'Print each sample as a line of JSON' },
  },
  async run(settings) {
    const { runTop } = await import('../actions/top/run-top.js')
    await runTop(settings)
  },
})
