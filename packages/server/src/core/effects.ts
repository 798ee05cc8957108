/** Everything a server's core can ask of its shell. Effects are executed in the order given. */
import type { OperatorEffect } from './base/outbox.js'
import type { BrokerEffect } from './broker/effects.js'
import type { JsonEffect } from './protocols/json-lines/json-output.js'
import type { MqttEffect } from './protocols/mqtt/needs.js'
import type { ReplicationEffect } from './replication/effects.js'

export type { ServerEvent } from './base/events.js'
export type { ClientRefusal } from './broker/common/client-outbox.js'

export type ServerEffect = BrokerEffect | JsonEffect | MqttEffect | OperatorEffect | ReplicationEffect
export type ServerEffectType = ServerEffect['type']
export type ServerEffectOf<Type extends ServerEffectType> = Extract<ServerEffect, { type: Type }>
