/** Shared storage pauses all disks at once. No server is then better than another, so no client should be moved. */
import { setTimeout as sleep } from 'node:timers/promises'
import { onJwpAndMosquitto } from '../support/reference/for-test.js'
import { MqttJs } from '../support/reference/stock/mqtt-js.js'

onJwpAndMosquitto(
  'when all disks pause for 10 s, no device is disconnected, and no will is published',
  {},
  async (t, { site }) => {
    const mqtt = new MqttJs(site)
    const backend = await mqtt.connect('backend', { session: 'backend' })
    await backend.subscribe('dev/#')
    const lamps = await Promise.all(
      Array.from({ length: 30 }, (_, k) =>
        mqtt.connect('lamp', { session: `lamp-${k}`, will: 'dev/lamp/status' }),
      ),
    )
    const readings: string[] = []
    const publishFor = async (seconds: number): Promise<void> => {
      for (let second = 0; second < seconds; second++, await sleep(1_000)) {
        readings.push(String(readings.length))
        for (const [k, lamp] of lamps.entries()) lamp.send(`dev/lamp/${k}`, readings.at(-1)!)
      }
    }

    await Promise.all(site.servers.map((host) => host.pauseDisk()))
    await publishFor(10)
    await Promise.all(site.servers.map((host) => host.resumeDisk()))
    // Servers judge their disks for a while after a stall.
    await publishFor(5)

    for (const [k, lamp] of lamps.entries()) {
      await backend.untilReceived(`dev/lamp/${k}`, readings.at(-1)!)
      t.deepEqual(lamp.events('close'), [], lamp.name)
      t.deepEqual(backend.received(`dev/lamp/${k}`), readings, lamp.name)
    }
    t.deepEqual(backend.received('dev/lamp/status'), [])
  },
)
