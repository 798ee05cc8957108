/** What the MQTT adapter uses of the broker, and what it asks of the shell. */
import type { ClientId } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { ClientOutput } from '../../broker/common/client-outbox.js'
import type { MessageBatch } from '../../broker/common/stream-event.js'
import type * as Broker from '../../broker/services.js'
import type { Decoding } from './decoding.js'
import type { Pace } from './pace.js'
import type { SessionWarnings } from './session-warnings.js'
import type { ServerPacket } from './packets.js'
import type { Watermark } from './watermark.js'

/** What the lower layers provide. */
export type MqttServices = Pick<Shared, 'turnBudget' | 'turnChanges' | 'options' | 'platform' | 'time'> &
  Broker.ClientServices &
  Broker.PublishServices &
  Broker.StreamServices &
  Broker.PersistentSessionServices &
  Broker.GroupServices & { readonly outbox: ClientOutput<MqttEffect> }

export type MqttNeeds = MqttServices & {
  readonly pace: Pace
  readonly decoding: Decoding
  readonly overflows: SessionWarnings
  readonly unfitMessages: SessionWarnings
  readonly watermark: Watermark
}

export type MqttEffect =
  /** Encode and write these packets. */
  | { readonly type: 'mqtt-send'; readonly client: ClientId; readonly packets: readonly ServerPacket[] }
  /**
   * Write these messages (`storedMessagesOf`) at QoS 0 without the retain flag, leaving out those that have expired at
   * `unixMs`. Build one buffer per protocol version.
   */
  | {
      readonly type: 'mqtt-deliver'
      readonly clients: readonly ClientId[]
      readonly batches: readonly MessageBatch[]
      readonly unixMs: number
    }
  /**
   * Sample the `$SYS` statistics, and answer with `mqtt-sampled`. The connection counts cover the cluster, and
   * `subscriptions` this server.
   */
  | {
      readonly type: 'mqtt-sample'
      readonly connected: number
      readonly mostConnected: number
      readonly subscriptions: number
    }
