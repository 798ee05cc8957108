/** Named mixes of faults, for the command line. A seed tells another story in every mix. */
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
  | 'all'

/** `strict-`: the same in a strict cluster, whose clock may also delay requests and lose answers. */
export type FaultMix = BasicMix | `strict-${BasicMix}`

const basicMixes: Readonly<Record<BasicMix, readonly FaultFamily[]>> = {
  /** Nothing goes wrong: joins, load and leaving clients only. */
  none: [],
  /** Processes die, leave and come back; so does the clock. */
  processes: processFaults,
  /** As `processes`, in a network that parts, and in every world users come and go. */
  people: userFaults,
  /** As `processes`, with partitions and pauses, and clients log in with tokens that expire. */
  tokens: tokenFaults,
  /** A client and its server die right after an acknowledgement. */
  'last-words': lastWordsFaults,
  /** Clients and a server are away for longer than the session lifetime. */
  absences: ['absences'],
  /** As `processes`, and all die at once and come back with their disks; disks fill up. */
  disk: diskFaults,
  /** As `processes`, in a network that parts, over lines of which some are a second long and lose packets. */
  far: farFaults,
  /** As `processes`, with partitions and power loss, while a flood, policies, purges and damage change the history. */
  history: [...processFaults, 'partition', 'blackout', 'history'],
  /** As `processes`, with partitions and pauses, while MQTT clients reconnect and die. */
  mqtt: [...processFaults, 'partition', 'pause', 'mqtt'],
  /** As `mqtt`, with small quotas and a user that tries to fill them. */
  quotas: [...processFaults, 'partition', 'pause', 'mqtt', 'quotas'],
  /** As `processes`, with partitions, pauses, drains and power loss, while the workers of consumer groups come and go. */
  groups: [...processFaults, 'partition', 'pause', 'blackout', 'groups'],
  /** As `groups`, while the members of rooms update, reconnect and die. */
  rooms: [...processFaults, 'partition', 'pause', 'blackout', 'rooms'],
  /** Long partial partitions, pauses and crashes in quick succession, during which the cluster must go on. */
  outages: ['outages'],
  /** As `disk`, and the network parts and dawdles, and processes sleep. */
  all: allFaults,
}

const strictMixes = Object.entries(basicMixes).map(([name, faults]) => [
  `strict-${name}`,
  [...faults, 'strict'],
])

export const faultMixes = { ...basicMixes, ...Object.fromEntries(strictMixes) } as Readonly<
  Record<FaultMix, readonly FaultFamily[]>
>
