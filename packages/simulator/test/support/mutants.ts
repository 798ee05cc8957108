/** All mutants. Each area has a file in `mutants/`. */
import { accountsMutants } from './mutants/accounts.js'
import { clientMutants } from './mutants/client.js'
import { deliveryMutants } from './mutants/delivery.js'
import { excuseMutants } from './mutants/excuses.js'
import { groupsMutants } from './mutants/groups.js'
import { historyMutants } from './mutants/history.js'
import { livenessMutants } from './mutants/liveness.js'
import { logMutants } from './mutants/log.js'
import { monitoringMutants } from './mutants/monitoring.js'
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

/** How many seeds are tried to expose a mutant. */
export const maxRuns = 300

/**
 * These rules have no mutant, because removing them violated nothing in 600 or more runs. They stay for these reasons:
 * - Polling twice, and a childless root's wait before it commits alone: both shorten the time with two roots after
 *   several crashes in one election, which the guarantees exclude.
 * - Truncating on attaching: the first LOG of another term, or LOG.cut, truncates too, but later.
 * - The commit index in a partial LOG: a child never commits beyond its own log, and has no stale tail after attaching.
 * - Counting the root's own disk towards a commit: if all servers have disks, the heirs' disks suffice.
 * - `keep` entries: they only avoid the `skip` that accounts for a live publisher that has expired.
 * - A server that wakes from a pause does not time out its peers at once: that would only reshape the tree. Tested with
 *   real processes.
 * - Keeping entries that a child still needs: otherwise it gets a snapshot, and its clients an avoidable gap.
 * - Not attaching a server that has more log than the tree: a `skip` would report the avoidable loss.
 * - Ignoring stale clock replies: none can be above the log's last timestamp and be used twice.
 * - Pausing a live stream during a replay: simulated replays finish in one turn. Tested with a real server
 *   (replay-limits.system.test.ts).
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
  ...monitoringMutants,
  ...mqttMutants,
  ...placementMutants,
  ...presenceMutants,
  ...connectionEventsMutants,
  ...quotaMutants,
  ...roomsMutants,
  ...strictMutants,
  ...treeMutants,
]
