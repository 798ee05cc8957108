/** The registry of all systems and clocks that can be measured. */
import type { ClockSystem, System } from '../system.js'
import { jwpClocks, jwpSystems } from './jwp.js'
import { jwpTls } from './jwp-tls.js'
import { mqttSystems } from './mqtt.js'
import { jetstream, jetstreamClock, nats } from './nats.js'
import { redis, redisClock } from './redis.js'
import { referenceClocks } from './reference-clocks.js'
import { references } from './references.js'
import { socketIoSystems } from './socket-io.js'

export const systems: readonly System[] = [
  ...jwpSystems,
  jwpTls,
  ...references,
  nats,
  jetstream,
  redis,
  ...mqttSystems,
  ...socketIoSystems,
]
export const clocks: readonly ClockSystem[] = [...jwpClocks, ...referenceClocks, redisClock, jetstreamClock]

/** @throws RangeError */
export function named<Named extends { readonly name: string }>(all: readonly Named[], name: string): Named {
  const found = all.find((one) => one.name === name)
  if (found === undefined) throw new RangeError(`no such system: ${name}`)
  return found
}
