import { Command } from '@oclif/core/command'
import { flagsFrom, settingsOf } from '../flags/flags-from.js'
import { prose } from '../flags/prose.js'
import { simOptions } from '../options/sim-options.js'

export default class SimCommand extends Command {
  static override summary = 'Check the guarantees in a deterministic simulation.'

  static override description = prose(
    'Each seed defines one run: real server cores on simulated time and a simulated network, with crashes, partitions and pauses.\nIndependent checkers verify every guarantee. A seed always produces the same run.\n\nExit codes: 0 all guarantees held; 1 violation; 2 usage.',
  )

  static override usage = 'sim [--seeds <n>] [--first <seed>] | --seed <seed> [--trace | --open] [--shrink]'

  static override examples = [
    { description: 'Run 1,000 seeds', command: 'jwp sim --seeds 1000' },
    { description: 'Run a different range of seeds', command: 'jwp sim --seeds 1000 --first 500000' },
    { description: 'Trace one run', command: 'jwp sim --seed 4711 --trace' },
    { description: 'Replay it in a browser', command: 'jwp sim --seed 4711 --open' },
  ]

  static override flags = flagsFrom(simOptions)

  async run(): Promise<void> {
    const { flags } = await this.parse(SimCommand)
    const { first, seed, seeds, open, ...settings } = settingsOf(simOptions, flags)
    if (open && seed !== undefined) {
      const { showSeed } = await import('../sim/show-seed.js')
      return showSeed(seed, settings.faults)
    }
    const { runSim } = await import('../sim/run-sim.js')
    await runSim({ ...settings, firstSeed: seed ?? first, seeds: seed === undefined ? seeds : 1 })
  }
}
