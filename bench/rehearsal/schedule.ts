/** Draws a rehearsal's faults from its seed. Each kind comes once before any comes again. */
import { Random } from '@jwp/protocol'

/** The shortest and the longest duration of each kind, in seconds. */
const durations = {
  kill: [2, 20],
  /** The faults of whole hosts can outlast the 30 s within which their clients must have moved. */
  'kill-host': [5, 45],
  'isolate-host': [5, 45],
  'replace-host': [5, 45],
  pause: [2, 20],
  'pause-host': [2, 45],
  drain: [0, 0],
  restart: [0, 0],
  'restart-empty': [2, 10],
  'brief-partition': [0.5, 0.5],
  partition: [5, 20],
  /** Longer than `retention-age`. The log is kept meanwhile, so nothing may be lost. */
  'long-partition': [40, 45],
  /** Half way, the operator publishes more than `retention-bytes`. */
  'overflowing-partition': [60, 150],
  'pause-disk': [3, 15],
  'pause-all-disks': [3, 10],
  'full-disk': [15, 30],
  'restart-haproxy': [1, 5],
  'restart-nginx': [1, 5],
  'restart-clock': [1, 20],
} as const

export type FaultKind = keyof typeof durations
export const faultKinds = Object.keys(durations) as FaultKind[]

export interface PlannedFault {
  readonly kind: FaultKind
  readonly forMs: number
  /** The struck server's index, or the root of that moment. */
  readonly target: number | 'root'
  /** For a partition: whether the server also loses the balancers, and so its clients. */
  readonly cutsClients: boolean
}

/** An endless schedule. */
export function* drawFaults(seed: number, kinds: readonly FaultKind[]): Generator<PlannedFault, never> {
  const random = new Random(seed)
  for (;;)
    for (const deck = [...kinds]; deck.length > 0;) {
      const kind = deck.splice(random.below(deck.length), 1)[0]!
      const [shortest, longest] = durations[kind]
      yield {
        kind,
        forMs: Math.round(1_000 * (shortest + random.next() * (longest - shortest))),
        target: random.chance(0.4) ? 'root' : random.below(3),
        cutsClients: random.chance(0.5),
      }
    }
}
