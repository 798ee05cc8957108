/** What every folder of the broker builds on. Each further `parts.ts` adds the folders up to its own. */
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
