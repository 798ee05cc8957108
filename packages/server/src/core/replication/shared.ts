/** What every component of replication may use. */
import type { Effects } from '../base/outbox.js'
import type { Shared } from '../base/shared.js'
import type { ReplicationEffect } from './effects.js'
import type { ReplicationHost } from './host.js'

export interface ReplicationShared extends Shared {
  readonly outbox: Effects<ReplicationEffect>
  readonly host: ReplicationHost
}
