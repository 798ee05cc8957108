/**
 * MQTT devices with a will, a retained status and a retained state, which take commands at QoS 2. They use both protocol
 * versions, and publish at QoS 1 or 2. A few are busy, and one in ten of the others sleeps for minutes at a time.
 */
import { lookup } from 'node:dns/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { createSecureContext, type ConnectionOptions } from 'node:tls'
import { Random } from '@jwp/protocol'
import { publicName } from '#support/reference/credentials.js'
import { busyDevices, busyEveryMs, isSleeper, usesQosTwo } from '../population.js'
import { every, follow, record, settings } from './harness.js'
import { MqttSession } from './mqtt-session.js'

const connectingAtOnce = 20
const stateEveryMs = (1_000 * settings.devices) / settings.rate
const disconnect = Buffer.of(0xe0, 0)

// For each connection, Node would build a TLS context, resolve the name, and compute a P-384 key share that the servers
// do not use. A real device does that on its own processor. Here it would take CPU time from the servers.
const addresses = await lookup(publicName, { all: true })
const socketOptions: ConnectionOptions = {
  secureContext: createSecureContext({ ecdhCurve: 'X25519MLKEM768' }),
  lookup: (_name, _options, resolved) => process.nextTick(resolved, null, addresses),
}

class Device {
  readonly session: MqttSession
  readonly #random: Random
  #isAsleep = false

  constructor(
    readonly name: string,
    private readonly number = Number(name.slice(1)),
  ) {
    this.#random = new Random(settings.seed * 100_000 + 50_000 + number)
    this.session = new MqttSession(
      name,
      { filter: `dev/${name}/command`, qos: 2, streams: [`command/${name}`] },
      { ...(socketOptions as object), protocolVersion: number % 4 < 2 ? 4 : 5 },
      true,
    )
  }

  start(signal: AbortSignal): () => void {
    const isBusy = this.number < busyDevices
    if (isSleeper(this.number, settings.seed)) void this.#sleepRepeatedly(signal)
    const options = { qos: usesQosTwo(this.number) ? 2 : 1, retain: true } as const
    const publish = (): void => {
      if (!this.#isAsleep) this.session.publish(`state/${this.name}`, `dev/${this.name}/state`, options)
    }
    const everyMs = isBusy ? busyEveryMs : stateEveryMs
    return every(everyMs, publish, this.#random.between(0, everyMs))
  }

  /** `end` and `reconnect` would discard the client's half of the session, which a real device keeps while it sleeps. */
  async #sleepRepeatedly(signal: AbortSignal): Promise<void> {
    const { client } = this.session
    const { reconnectPeriod = 0 } = client.options
    const pass = (fromMs: number, toMs: number): Promise<void> =>
      sleep(this.#random.between(fromMs, toMs), undefined, { signal }).catch(() => undefined)
    for (await pass(0, 180_000); !signal.aborted; await pass(60_000, 180_000)) {
      if (!client.connected) continue
      const { stream } = client
      const isClean = this.#random.chance(0.5)
      record(this.name, { saw: 'slept', isClean })
      this.#isAsleep = true
      client.options.reconnectPeriod = 0
      if (isClean) {
        stream.end(disconnect)
        await sleep(1_000)
      }
      stream.destroy()
      await sleep(1_000)
      await pass(60_000, 240_000)
      record(this.name, { saw: 'woke' })
      this.#isAsleep = false
      client.options.reconnectPeriod = reconnectPeriod
      client.connect()
    }
  }
}

const devices: Device[] = []
const waiting = settings.names.values()
const connectInTurn = async (): Promise<void> => {
  for (const name of waiting) await devices[devices.push(new Device(name)) - 1]!.session.ready
}
await Promise.all(Array.from({ length: connectingAtOnce }, connectInTurn))
await follow(() => {
  const ends = devices.map(() => new AbortController())
  const stops = devices.map((device, k) => device.start(ends[k]!.signal))
  return () => {
    for (const stop of stops) stop()
    for (const end of ends) end.abort()
  }
})
