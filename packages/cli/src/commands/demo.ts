import { Command } from '@oclif/core/command'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { prose } from '../flags/prose.js'
import { demoOptions } from '../options/demo-options.js'

export default class DemoCommand extends Command {
  static override summary = 'Watch a six-server cluster heal as three servers are killed.'

  static override description = prose(
    'Starts a clock and six servers on free ports, with one publishing client each. It then kills (SIGKILL) an inner server, that\nserver\'s orphan and the root, drawing the healed tree each time. At the end it compares every acknowledged message with what\neach client received. All figures are measured during the run.\n\nThe exit code and "ok" depend only on the guarantees: all messages acknowledged; none lost, duplicated or reordered; one\ntree at the end. Timings vary with machine load and do not affect the result.\n\nExit codes: 0 all guarantees held; 1 violation.',
  )

  static override usage = 'demo [flags]'

  static override examples = [
    { description: 'Run the demo', command: 'jwp demo' },
    { description: 'With more traffic', command: 'jwp demo --rate 2000' },
    { description: 'Print results as JSON', command: 'jwp demo --json | jq .kills' },
  ]

  static override flags = flagsFrom(demoOptions)

  async run(): Promise<void> {
    const { flags } = await this.parse(DemoCommand)
    const { runDemo } = await import('../demo/run-demo.js')
    await runDemo(settingsOf(demoOptions, flags))
  }
}
