/** All mutants. Each area has a file in `mutants/`. */
import { accountsMutants } from './mutants/accounts.js'
import { clientMutants } from './mutants/client.js'
import { deliveryMutants } from './mutants/delivery.js'
import { excuseMutants } from './mutants/excuses.js'
import { groupsMutants } from './mutants/groups.js'
import { historyMutants } from './mutants/history.js'
import { livenessMutants } from './mutants/liveness.js'
import { logMutants } from './mutants/log.js'
import { mqttMutants } from './mutants/mqtt.js'
import type { Mutant } from './mutants/mutant.js'
import { placementMutants } from './mutants/placement.js'
import { presenceMutants } from './mutants/presence.js'
import { connectionEventsMutants } from './mutants/connection-events.js'
import { quotaMutants } from './mutants/quotas.js'
import { roomsMutants } from './mutants/rooms.js'
import { strictMutants } from './mutants/strict.js'
import { treeMutants } from './mutants/tree.js'

export type { Mutant }

/** Seeds that a mutant may take to be noticed. */
export const maxRuns = 300

/**
 * Rules that were taken out and not missed, in 600 worlds or more, and why they stay:
 * - two polls instead of one, and a root without children that waits before it commits alone: they narrow the moment in which two
 *   servers order, which is beyond what is promised (several crashes inside one election);
 * - cutting on attaching: the first LOG of another term, or LOG.cut, cuts as well; it only comes later;
 * - the commit mark of a partial LOG: the child goes no further than its own log, and has no stale tail after attaching;
 * - a root's own disk counts towards the commit: in worlds where all servers have disks, its heirs' disks are enough;
 * - `keep` entries: a publisher that is forgotten while it lives is accounted for by a `skip`; they only spare that;
 * - who wakes up suspects itself first: nothing is lost by accusing, the tree only moves; shown on real processes instead;
 * - not dropping what a child has not got: it gets a snapshot, and its clients a gap that need not have been;
 * - a tree that takes in who holds more than it: a `skip` accounts for what that loses, so receivers are told; it only need not
 *   be lost;
 * - old answers of the clock: none of them can be above the log's last timestamp and be used twice;
 * - streams that stand still while their reader gets what was said before: in these worlds that is written in one turn;
 * shown on a
 *   real server instead (replay-limits.test.ts).
 */
export const mutants: readonly Mutant[] = [
  ...accountsMutants,
  ...clientMutants,
  ...deliveryMutants,
  ...excuseMutants,
  ...groupsMutants,
  ...historyMutants,
  ...livenessMutants,
  ...logMutants,
  ...mqttMutants,
  ...placementMutants,
  ...presenceMutants,
  ...connectionEventsMutants,
  ...quotaMutants,
  ...roomsMutants,
  ...strictMutants,
  ...treeMutants,
]
