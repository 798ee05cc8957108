/** What the MQTT adapter uses of the broker. */
import type { RefusalCode } from '@jwp/protocol'
import type { Broker } from '../../broker/create-broker.js'
import type { Replication } from '../../replication/create-replication.js'
import type { Shared } from '../../shared.js'
import type { OverflowLog } from './overflow-log.js'
import { reasons } from './packets.js'

export type MqttNeeds = Pick<Shared, 'news' | 'options' | 'outbox' | 'platform' | 'random' | 'time'> &
  Pick<
    Replication['services'],
    'calendar' | 'children' | 'commit' | 'levelGate' | 'log' | 'ownEntries' | 'role'
  > &
  Pick<
    Broker['parts'],
    | 'backpressure'
    | 'clients'
    | 'codec'
    | 'connectionUsage'
    | 'groups'
    | 'history'
    | 'losses'
    | 'members'
    | 'messageChecks'
    | 'persistent'
    | 'quotas'
    | 'readFlow'
    | 'readingRights'
    | 'retained'
    | 'sessionJournal'
    | 'sessions'
    | 'streams'
    | 'topicReaders'
  > & { readonly overflows: OverflowLog }

const reasonsByCode: Partial<Record<RefusalCode, number>> = {
  unavailable: reasons.unavailable,
  'outcome-unknown': reasons.unavailable,
  'bad-credentials': reasons.badCredentials,
  'bad-token': reasons.badCredentials,
  'not-registered': reasons.badCredentials,
  'bad-name': reasons.badCredentials,
  banned: reasons.banned,
  'group-deleted': reasons.administrativeAction,
  kicked: reasons.administrativeAction,
  'no-room': reasons.quotaExceeded,
  malformed: reasons.tooLarge,
}

export const reasonFor = (code: RefusalCode | undefined): number =>
  (code && reasonsByCode[code]) ?? reasons.notAuthorized
