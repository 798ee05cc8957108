/** The effects that replication asks the shell to execute. */
import type { StopEffect } from './election/stop-code.js'
import type { LinkEffect } from './links/link-table.js'
import type { ClockEffect } from './pipeline/sequencer.js'
import type { StoreEffect } from './storage/persistence.js'
import type { RecordEffect } from './strict/record-request.js'
import type { ContactsEffect } from './tree/deadpool.js'

export type ReplicationEffect =
  LinkEffect | ContactsEffect | StoreEffect | ClockEffect | StopEffect | RecordEffect
