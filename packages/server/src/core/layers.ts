/** Constructs and connects the layers of one server: replication, the broker and the protocol adapters. */
import { type Platform, type ServerStatus, Random, serverId } from '@jwp/protocol'
import { createBroker } from './broker/create-broker.js'
import { LimitsInForce } from './live-limits.js'
import type { ServerOptions } from './options.js'
import { JsonOutput } from './protocols/json-lines/json-output.js'
import { Mqtt } from './protocols/mqtt/mqtt.js'
import { createReplication } from './replication/create-replication.js'
import type { ReplicationHost } from './replication/host.js'
import { statusOf } from './status.js'
import { Turn } from './turn.js'
import { TurnBudget } from './base/turn-budget.js'
import { TurnChanges } from './base/turn-changes.js'
import { Self } from './base/self.js'
import { ClientOutbox } from './broker/common/client-outbox.js'
import type { ServerEffect } from './effects.js'

export type Layers = ReturnType<typeof createLayers>

export function createLayers(given: ServerOptions, platform: Platform) {
  // Keep the state loaded from disk out of the long-lived options, so that its entries can be garbage-collected once
  // the log drops them.
  const { restored, ...disk } = given.disk ?? {}
  const limitsInForce = new LimitsInForce(given.disk === undefined ? given : { ...given, disk })
  const { options } = limitsInForce
  const turnChanges = new TurnChanges()
  const jsonOutput = new JsonOutput()
  const outbox: ClientOutbox<ServerEffect> = new ClientOutbox<ServerEffect>(jsonOutput, (event) => {
    turnChanges.note()
    broker.components.eventsTopic.noted(event)
  })
  const self = new Self(serverId(options.self.name, options.incarnation), options.self)
  const shared = {
    self,
    options,
    platform,
    random: new Random(options.seed),
    time: { nowMs: 0 },
    turnChanges,
    turnBudget: new TurnBudget(options.timing.turnUs),
    outbox,
  }
  const host = {} as ReplicationHost
  const replication = createReplication({ ...shared, limitsInForce }, host, options.disk)
  const status = (): ServerStatus => statusOf(parts)
  const broker = createBroker({ ...shared, ...replication.services, historyDisk: options.disk }, status)
  Object.assign(host, broker.host)

  const parts = { ...broker.components, ...shared, ...replication.services, ...replication.internals }
  const mqtt = (shared.outbox.adapter = new Mqtt(parts))
  const turn = new Turn({
    ...parts,
    adapter: mqtt,
    housekeeping: broker.housekeeping,
    timed: [...replication.timed, ...broker.timed, mqtt],
    timedByTraffic: [...replication.timedByTraffic, ...broker.timedByTraffic, mqtt],
  })
  parts.persistence.restore(restored)
  return { ...parts, jsonOutput, mqtt, host, turn, limitsInForce }
}
