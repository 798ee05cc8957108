import { count, defineOptions, toggle, type OptionKind, type Settings } from '@jwp/protocol/options'
import { extras, type Extra } from './schedule/extra.js'
import { drillFamilies, faultFamilies, type DrillFamily, type FaultFamily } from './schedule/fault.js'

const knownFamilies = [...faultFamilies, ...drillFamilies]

const families: OptionKind<readonly (DrillFamily | FaultFamily)[]> = {
  placeholder: knownFamilies.join(','),
  unit: undefined,
  read: (text) => readWords(text, knownFamilies),
  complaint: () => undefined,
  show: (list) => list.join(','),
}

const chosenExtras: OptionKind<readonly Extra[]> = {
  placeholder: `${extras.join(',')}|all|none`,
  unit: undefined,
  read: (text) => (text === 'none' ? [] : text === 'all' ? extras : readWords(text, extras)),
  complaint: () => undefined,
  show: (list) => (list.length === 0 ? 'none' : list.join(',')),
}

export const chaosOptions = defineOptions({
  seed: {
    flag: 'seed',
    kind: count('seeds', '<seed>'),
    otherwise: 'random',
    help: 'Random seed; the same seed gives the same faults',
  },
  seconds: {
    flag: 'seconds',
    kind: count('seconds'),
    default: 60,
    help: 'Duration of fault injection, excluding final healing',
  },
  servers: {
    flag: 'servers',
    kind: count('servers'),
    default: 6,
    min: 2,
    max: 60,
    help: 'Number of servers',
  },
  clients: {
    flag: 'clients',
    kind: count('clients'),
    default: 8,
    min: 2,
    help: 'Number of clients',
  },
  perSecond: {
    flag: 'rate',
    kind: count('messages per second'),
    default: 100,
    help: 'Total messages per second across all clients',
  },
  families: {
    flag: 'faults',
    kind: families,
    default: faultFamilies,
    help: 'Comma-separated fault types to inject; failover and disk measure the time until commits resume, and disk implies --data',
  },
  extras: {
    flag: 'with',
    kind: chosenExtras,
    otherwise: 'chosen by the seed',
    help:
      'Optional features: replicated clocks (etcd), topics, reconnecting devices, WebSocket clients, ' +
      'high-latency links, named users, expiring tokens instead of passwords, MQTT clients',
  },
  data: {
    flag: 'data',
    kind: toggle,
    help: 'Give each server a data directory, and also kill all servers and the clock at once',
  },
  strict: {
    flag: 'strict',
    kind: toggle,
    negatable: true,
    otherwise: 'servers without a flag, which are strict',
    help: 'Run the servers with --strict; implies --data. With --no-strict, they run in the available mode, and total order is not checked around long partitions',
  },
  balance: {
    flag: 'balance',
    kind: toggle,
    help: 'Enable client rebalancing; delivery gaps then include clients being moved',
  },
  json: { flag: 'json', kind: toggle, help: 'Print only the final result, as JSON' },
})

export interface ChaosSettings extends Omit<Settings<typeof chaosOptions>, 'strict'> {
  readonly seed: number
  /** Undefined if the servers get no flag for their mode. */
  readonly strict: boolean | undefined
}

/** Parses a comma-separated list of values from `known`. */
function readWords<Word extends string>(text: string, known: readonly Word[]): Word[] {
  const words = text.split(',').map((word) => word.trim())
  const unknown = words.find((word) => !(known as readonly string[]).includes(word))
  if (unknown !== undefined)
    throw new Error(`unknown value ${JSON.stringify(unknown)}: expected ${known.join(', ')}`)
  return words as Word[]
}
