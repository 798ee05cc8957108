/**
 * The dependencies that every broker component may use. The broker's folders are layered, and the `parts.ts` files of
 * higher layers extend this set with further components.
 */
import type { Shared } from '../../base/shared.js'
import type { ClientOutput } from './client-outbox.js'
import type { LossLedger } from './loss-ledger.js'
import type { MessageCodec } from './message-codec.js'
import type { WriteServices, LogServices, TreeServices } from '../../replication/services.js'

export interface CommonParts extends Shared, LogServices, WriteServices, TreeServices {
  readonly outbox: ClientOutput
  readonly codec: MessageCodec
  readonly lossLedger: LossLedger
}
