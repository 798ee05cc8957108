import { count, toggle } from '@jwp/protocol/options'
import { defineCommand } from '../shared/flags/define-command.js'

export default defineCommand({
  summary: 'Watch a six-server cluster heal as three servers are killed.',
  description:
    'Starts a clock and six servers on free ports, with one publishing client each. It then kills (SIGKILL) an inner server, that\nserver\'s orphan and the root, drawing the healed tree each time. At the end it compares every acknowledged message with what\neach client received. All figures are measured during the run.\n\nThe exit code and "ok" depend only on the guarantees: all messages acknowledged; none lost, duplicated or reordered; one\ntree at the end. Timings vary with machine load and do not affect the result.\n\nExit codes: 0 all guarantees held; 1 violation.',
  usage: 'demo [flags]',
  examples: {
    'Run the demo': 'jwp demo',
    'With more traffic': 'jwp demo --rate 2000',
    'Print results as JSON': 'jwp demo --json | jq .kills',
  },
  options: {
    perSecond: {
      flag: 'rate',
      kind: count('messages per second'),
      default: 500,
      help: 'Total messages per second across all clients',
    },
    open: {
      flag: 'open',
      kind: toggle,
      help: 'Show the tree in a browser, and keep the servers running after the demo until Ctrl-C',
    },
    json: { flag: 'json', kind: toggle, help: 'Print only the final result, as JSON' },
  },
  async run(settings) {
    const { runDemo } = await import('../actions/demo/run-demo.js')
    await runDemo(settings)
  },
})
