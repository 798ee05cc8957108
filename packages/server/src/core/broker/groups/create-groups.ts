/** Builds the components that operate on the consumer groups' projection. */
import { OperationBatcher } from '../mqtt-sessions/operation-batcher.js'
import { Consumers } from './consumers.js'
import { Dispatcher } from './dispatcher.js'
import { FinishedJobs } from './finished-jobs.js'
import { GroupChanges } from './group-changes.js'
import { GroupReports } from './group-reports.js'
import { Members } from './members.js'
import type { GroupParts } from './parts.js'
import { operationsShape, type Operation } from './rows.js'

export function createGroups(
  needs: Omit<GroupParts, 'finishedJobs' | 'groupOperations'> & {
    readonly sessionOperations: Pick<OperationBatcher<object>, 'follows'>
  },
) {
  const groupOperations = new OperationBatcher<Operation>(needs, 'group', operationsShape)
  // Log each turn's group operations before its MQTT session operations. Otherwise a new shared subscription would be
  // stored before its member joins, an abandoned group of that name would seem to be in use, and the member would get
  // that group's old jobs.
  needs.sessionOperations.follows = groupOperations
  const finishedJobs = new FinishedJobs({ ...needs, groupOperations })
  const base = { ...needs, finishedJobs, groupOperations }
  const members = new Members(base)
  return {
    groupOperations,
    finishedJobs,
    members,
    dispatcher: new Dispatcher(base),
    consumers: new Consumers({ ...base, members }),
    groupChanges: new GroupChanges(base),
    groupReports: new GroupReports(base),
  }
}
