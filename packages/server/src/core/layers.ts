/** Stacks the layers of one server. */
import type { Platform, ServerStatus } from '@jwp/protocol'
import { createBroker } from './broker/create-broker.js'
import { LimitsInForce } from './live-limits.js'
import type { ServerOptions } from './options.js'
import { Mqtt } from './protocols/mqtt/mqtt.js'
import { createReplication } from './replication/create-replication.js'
import type { ReplicationHost } from './replication/host.js'
import { createShared, type Shared } from './shared.js'
import { Start } from './start.js'
import { statusOf } from './status.js'
import { Turn } from './turn.js'

export type Layers = ReturnType<typeof createLayers>

export function createLayers(given: ServerOptions, platform: Platform) {
  // Omit the restored state from the options, so that it is freed when the log drops it.
  const { restored, ...disk } = given.disk ?? {}
  const limitsInForce = new LimitsInForce(given.disk === undefined ? given : { ...given, disk })
  const shared: Shared = createShared(limitsInForce.options, platform, (event) =>
    broker.parts.eventsTopic.noted(event),
  )
  const host = {} as ReplicationHost
  const replication = createReplication(shared, host)
  const status = (): ServerStatus => statusOf(parts)
  const broker = createBroker(shared, replication.services, status)
  Object.assign(host, broker.host)

  const parts = { ...shared, ...replication.services, ...replication.internals, ...broker.parts }
  const mqtt = (shared.outbox.adapter = new Mqtt(parts))
  const turn = new Turn({
    ...parts,
    adapter: mqtt,
    housekeeping: broker.housekeeping,
    timed: [...replication.timed, ...broker.timed, mqtt],
    timedByTraffic: [...replication.timedByTraffic, ...broker.timedByTraffic, mqtt],
  })
  parts.persistence.restore(restored)
  return { ...parts, mqtt, host, turn, start: new Start({ ...parts, turn }), limitsInForce }
}
