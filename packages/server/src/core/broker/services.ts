/** All that a protocol adapter sees of the broker, besides `common/`. */
import type { Components } from './components.js'

export { Membership } from './groups/membership.js'
export type { Slice } from './history/values/chunks.js'
export type { Holder } from './logins/session-admission.js'
export { unfinishedOf, type Reached } from './mqtt-sessions/branch-progress.js'
export { isInRanges } from './mqtt-sessions/number-ranges.js'
export { noWait, type PendingEntry } from './mqtt-sessions/operation-batcher.js'
export {
  deliveredTest,
  isSameRow,
  isShared,
  type Assignment,
  type MovedRow,
  type Operation,
  type ProgressRow,
  type SessionRow,
} from './mqtt-sessions/rows.js'
export type { FormerRow, SubscriptionOptions, SubscriptionRow, WillRow } from './mqtt-sessions/rows.js'
export { isSentAway } from './mqtt-sessions/will-graces.js'
export { heapCosts, textBytes } from './quotas/heap-costs.js'
export { fairAllowance } from './quotas/quota.js'
export { Usage } from './quotas/usage.js'
export { closeInSteps } from './sessions/close-in-steps.js'

type Only<Name extends keyof Components, Member extends keyof Components[Name]> = Pick<
  Components[Name],
  Member
>

/** Connections and logins, and the memory that they take. */
export interface ClientServices {
  readonly clients: Only<'clients', 'opened' | 'publishBatch' | 'receive'>
  readonly sessions: Only<'sessions', 'close' | 'get' | 'remove'>
  readonly directory: Only<'directory', 'additions' | 'find'>
  readonly readFlow: Only<'readFlow', 'isAnyPaused' | 'isPausedByServer' | 'pause' | 'resume'>
  readonly role: Only<'role', 'isDraining'>
  readonly liveness: Only<'liveness', 'longStallEndedMs'>
  readonly mode: Only<'mode', 'strict'>
  readonly draining: Only<'draining', 'takeSpareSlots'>
  readonly connectionUsage: Only<'connectionUsage', 'add' | 'hasTakenOver' | 'setQueued'>
  readonly connectionLog: Only<'connectionLog', 'accepted' | 'granted' | 'idOf' | 'refused'>
  readonly quotas: Only<'quotas', 'connectionMemory' | 'mqttPacketIds' | 'mqttQueues'>
}

export interface PublishServices {
  readonly publishing: Only<'publishing', 'acceptWill' | 'publishEvenIfFull' | 'publishWill'>
  readonly backpressure: Only<'backpressure', 'applyToChanges'>
}

/** Subscriptions, and the streams that deliver them. */
export interface StreamServices {
  readonly streams: Only<
    'streams',
    'hold' | 'isBlocked' | 'isDeduplicating' | 'join' | 'position' | 'release' | 'rewind' | 'spreadOf'
  >
  readonly topicReaders: Only<'topicReaders', 'add' | 'remove'>
  readonly readingRights: Only<'readingRights', 'mayReadPast' | 'mayUseFilter' | 'spentUs'>
  readonly policies: Only<'policies', 'purgedUpTo'>
  readonly retained: Only<'retained', 'isLongSearch' | 'matching' | 'of' | 'wasOvertaken'>
  readonly barrier: Only<
    'barrier',
    'ask' | 'catchUp' | 'catchUpAfterStall' | 'isBehindAfterStall' | 'lastStallMs' | 'mark'
  >
  readonly commit: Only<'commit', 'applied'>
  readonly log: Only<'log', 'activitiesBetween' | 'base' | 'runFrom'>
  readonly wallClock: Only<'wallClock', 'hybridMs'>
}

export interface PersistentSessionServices {
  readonly persistent: Only<
    'persistent',
    | 'unannounced'
    | 'all'
    | 'connectedAt'
    | 'followsWatermark'
    | 'formerOf'
    | 'get'
    | 'graces'
    | 'interruptedResends'
    | 'isNewId'
    | 'onChanged'
    | 'onDeleted'
    | 'onFalseWill'
    | 'onLost'
    | 'sessions'
    | 'superseded'
  >
  readonly isolation: Only<'isolation', 'holdsAcknowledgements'>
  readonly crashCheck: Components['crashCheck']
  readonly earlierWills: Only<'earlierWills', 'isCutOff' | 'waitsUntilMs'>
  readonly progressMerge: Only<'progressMerge', 'holds' | 'openSession'>
  readonly sessionOperations: Only<'sessionOperations', 'add' | 'committed' | 'positionAt'>
  readonly admission: Components['admission']
}

export interface GroupServices {
  readonly members: Only<'members', 'join' | 'leave' | 'reinstate' | 'retire' | 'whenRulesChange'>
  readonly groups: Only<'groups', 'all' | 'idOf'>
  readonly groupReports: Only<'groupReports', 'hasMissedFor'>
}
export { sessionKeyOf } from './mqtt-sessions/session-owners.js'
