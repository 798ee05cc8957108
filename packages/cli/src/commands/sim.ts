import { choice, count, toggle } from '@jwp/protocol/options'
import type { FaultMix } from '@jwp/simulator'
import { defineCommand } from '../shared/flags/define-command.js'

const mixes: Readonly<Record<Exclude<FaultMix, `${'default' | 'strict'}-${string}`>, string>> = {
  none: '',
  processes: 'server and clock crashes',
  people: 'also partitions and user churn',
  tokens: 'crashes, pauses and partitions while tokens expire',
  'last-words': 'a client and its server crash right after an acknowledgement',
  absences: 'clients and a server return after the session lifetime',
  disk: 'whole-cluster crashes with disks intact',
  far: 'crashes and partitions with up to 1 s of latency',
  history: 'floods, retention policies, purges and damaged disks',
  mqtt: 'crashes, pauses and partitions while MQTT clients reconnect and die',
  quotas: 'as mqtt, while one user fills small quotas',
  groups: 'crashes, pauses and partitions while workers hang, stop and crash',
  rooms: 'crashes, pauses and partitions while the members of rooms come and go',
  outages: 'long partial partitions, during which commits must resume',
  phones: 'clients with slow links and throttled timers',
  all: 'also slow networks, pauses and clock faults',
}

const names = ['', 'default-', 'strict-'].flatMap((mode) =>
  Object.keys(mixes).map((name) => `${mode}${name}`),
)

export default defineCommand({
  summary: 'Check the guarantees in a deterministic simulation.',
  description:
    'Each seed defines one run: real server cores on simulated time and a simulated network, with crashes, partitions and pauses.\nIndependent checkers verify every guarantee. A seed always produces the same run.\n\nExit codes: 0 all guarantees held; 1 violation; 2 usage.',
  usage: 'sim [--seeds <n>] [--first <seed>] | --seed <seed> [--trace | --open] [--shrink]',
  examples: {
    'Run 1,000 seeds': 'jwp sim --seeds 1000',
    'Run a different range of seeds': 'jwp sim --seeds 1000 --first 500000',
    'Trace one run': 'jwp sim --seed 4711 --trace',
    'Replay it in a browser': 'jwp sim --seed 4711 --open',
  },
  options: {
    seeds: {
      flag: 'seeds',
      kind: count('seeds'),
      default: 100,
      help: 'Number of seeds to run',
    },
    first: {
      flag: 'first',
      kind: count('seeds', '<seed>'),
      default: 1,
      help: 'First seed',
    },
    seed: {
      flag: 'seed',
      kind: count('seeds', '<seed>'),
      otherwise: 'the range given by --first and --seeds',
      excludes: ['seeds', 'first'],
      help: 'Run only this seed',
    },
    faults: {
      flag: 'faults',
      kind: { ...choice(...(names as FaultMix[])), placeholder: '<mix>' },
      default: 'processes',
      help: `Fault mix: ${Object.entries(mixes)
        .map(([name, what]) => (what === '' ? name : `${name} (${what})`))
        .join(
          '; ',
        )}. These run with --no-strict; with the prefix default- they run without a flag, and with strict- they run with --strict`,
    },
    trace: { flag: 'trace', kind: toggle, needs: ['seed'], help: 'Print every event' },
    open: {
      flag: 'open',
      kind: toggle,
      needs: ['seed'],
      excludes: ['trace'],
      help: 'Replay the run step by step in a browser, until Ctrl-C',
    },
    shrink: {
      flag: 'shrink',
      kind: toggle,
      help: 'Minimise a failing run, report it and write its trace to jwp-sim-<seed>.txt',
    },
    json: { flag: 'json', kind: toggle, help: 'Print the final result as JSON' },
  },
  async run({ first, seed, seeds, open, ...settings }) {
    if (open && seed !== undefined) {
      const { showSeed } = await import('../actions/sim/show-seed.js')
      return showSeed(seed, settings.faults)
    }
    const { runSim } = await import('../actions/sim/run-sim.js')
    await runSim({ ...settings, firstSeed: seed ?? first, seeds: seed === undefined ? seeds : 1 })
  },
})
