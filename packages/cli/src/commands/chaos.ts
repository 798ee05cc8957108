import { randomInt } from 'node:crypto'
import { defineCommand } from '../shared/flags/define-command.js'
import { chaosOptions } from '../actions/chaos/chaos-options.js'

export default defineCommand({
  summary: 'Inject random faults into a real cluster and verify every delivery.',
  description:
    'Starts a clock and servers as local processes, each behind a relay that can drop traffic. Clients publish steadily while a\nseed selects the faults: SIGKILL, SIGSTOP and SIGCONT, restarts, one-way and two-way partitions and connection resets, for\nservers and the clock. After each round it waits for the tree to heal. At the end it compares every acknowledged message\nwith what each client received.\n\nThe seed also selects optional features: replicated clocks (if etcd is installed), topics, reconnecting devices, WebSocket\nclients and high-latency links. Use --with to choose them yourself.\n\nIt checks the guarantees in docs/reference/guarantees.md: no loss, no duplicates and total order through every fault. With\n--no-strict, total order is not checked if a partition outlasted the bound for that guarantee. With --no-strict or without\n--data, the last survivor of the root and its in-sync children is never killed.\n\nA seed gives the same faults, but timing depends on the machine.\n\nExit codes: 0 all guarantees held; 1 violation (logs and deliveries are kept in ./jwp-chaos-<seed>).',
  usage: 'chaos [--seed <seed>] [--seconds <n>] [--servers <n>] [--clients <n>] [flags]',
  examples: {
    'Inject faults for one minute': 'jwp chaos',
    'Repeat the faults of a seed': 'jwp chaos --seed 4711',
    'Only pauses and partitions, for ten minutes': 'jwp chaos --faults pause,cut --seconds 600',
    'Add three replicated clocks and topic subscribers': 'jwp chaos --with clocks,topics',
    'Use disks, and occasionally kill all processes at once': 'jwp chaos --data',
    'Check a cluster that needs two copies on disk': 'jwp chaos --strict',
    'Check the available mode': 'jwp chaos --no-strict',
    'Measure how soon commits resume': 'jwp chaos --faults failover,disk --with none --seconds 100',
  },
  options: chaosOptions,
  async run({ seed = randomInt(1, 1_000_000), ...settings }, { flags }) {
    // `settings.strict` is false both for --no-strict and for no flag.
    const strict = flags.strict as boolean | undefined
    const { runChaos } = await import('../actions/chaos/run-chaos.js')
    await runChaos({
      ...settings,
      seed,
      strict,
      data: settings.data || strict === true || settings.families.includes('disk'),
    })
  },
})
