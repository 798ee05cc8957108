import { choice, count, defineOptions, toggle } from '@jwp/protocol/options'

export const simOptions = defineOptions({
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
    kind: choice('none', 'processes', 'people', 'tokens', 'last-words', 'disk', 'far', 'all'),
    default: 'processes',
    help: 'Fault mix: none; processes (server and clock crashes); people (also partitions and user churn); tokens (crashes, pauses and partitions while tokens expire); last-words (a client and its server crash right after an acknowledgement); disk (whole-cluster crashes with disks intact); far (crashes and partitions with up to 1 s of latency); all (also slow networks, pauses and clock faults)',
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
})
