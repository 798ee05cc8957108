/** Named mixes of faults, for the command line. The same seed gives a different run in each mix. */
import {
  allFaults,
  diskFaults,
  farFaults,
  lastWordsFaults,
  tokenFaults,
  userFaults,
  processFaults,
  type FaultFamily,
} from './draw-faults.js'

type BasicMix =
  | 'none'
  | 'processes'
  | 'people'
  | 'tokens'
  | 'last-words'
  | 'absences'
  | 'disk'
  | 'far'
  | 'history'
  | 'mqtt'
  | 'quotas'
  | 'groups'
  | 'rooms'
  | 'outages'
  | 'phones'
  | 'all'

/**
 * A mix without a prefix runs in the available mode. `default-` runs it without a flag, and `strict-` with `--strict`.
 * In both, the clock may also delay requests and lose answers.
 */
export type FaultMix = BasicMix | `default-${BasicMix}` | `strict-${BasicMix}`

const basicMixes: Readonly<Record<BasicMix, readonly FaultFamily[]>> = {
  /** Nothing goes wrong: joins, load and leaving clients only. */
  none: [],
  /** Servers, clients and the clock crash, shut down and restart. */
  processes: processFaults,
  /** Process faults and partitions, while users connect and disconnect. */
  people: userFaults,
  /** Process faults, partitions and pauses, while clients log in with tokens that expire. */
  tokens: tokenFaults,
  /** A client and its server die right after an acknowledgement. */
  'last-words': lastWordsFaults,
  /** Clients and a server are away for longer than the session lifetime. */
  absences: ['absences'],
  /** Process faults, full disks and power failures of the whole cluster. */
  disk: diskFaults,
  /** Process faults and partitions, on links with packet loss and latencies of up to a second. */
  far: farFaults,
  /**
   * Process faults, partitions and power loss, while message floods, retention policies, purges and corruption change
   * the history.
   */
  history: [...processFaults, 'partition', 'blackout', 'history'],
  /** Process faults, partitions and pauses, while MQTT clients reconnect and die. */
  mqtt: [...processFaults, 'partition', 'pause', 'mqtt'],
  /** The `mqtt` mix, with small quotas and a user that tries to fill them. */
  quotas: [...processFaults, 'partition', 'pause', 'mqtt', 'quotas'],
  /** Process faults, partitions, pauses, drains and power loss, while the workers of consumer groups come and go. */
  groups: [...processFaults, 'partition', 'pause', 'blackout', 'groups'],
  /** The faults of the `groups` mix, while the members of rooms update, reconnect and die. */
  rooms: [...processFaults, 'partition', 'pause', 'blackout', 'rooms'],
  /** Long partial partitions, pauses and crashes in quick succession, during which the cluster must go on. */
  outages: ['outages'],
  /** No faults in the cluster, but clients with slow links, stalls, throttled timers and silent connections. */
  phones: ['phones'],
  /** The `disk` mix, plus partitions, slow links and paused processes. */
  all: allFaults,
}

const withPrefix = (prefix: string, added: readonly FaultFamily[]): [string, FaultFamily[]][] =>
  Object.entries(basicMixes).map(([name, faults]) => [`${prefix}-${name}`, [...faults, ...added]])

const strictMixes = [...withPrefix('strict', ['strict']), ...withPrefix('default', ['strict', 'default'])]

export const faultMixes = { ...basicMixes, ...Object.fromEntries(strictMixes) } as Readonly<
  Record<FaultMix, readonly FaultFamily[]>
>
