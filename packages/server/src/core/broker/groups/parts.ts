/** What the components of consumer groups share. */
import type { DeliveryParts } from '../delivery/parts.js'
import type { Losses } from '../history/gaps/losses.js'
import type { OperationBatcher } from '../mqtt-sessions/operation-batcher.js'
import type { FinishedJobs } from './finished-jobs.js'
import type { Groups } from './groups.js'
import type { Operation } from './rows.js'

export interface GroupParts extends DeliveryParts {
  readonly groups: Groups
  readonly losses: Pick<Losses, 'holes' | 'readable'>
  readonly groupOperations: OperationBatcher<Operation>
  readonly finishedJobs: Pick<FinishedJobs, 'has'>
}
