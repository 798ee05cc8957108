/** By default, MQTT.js reconnects after a closed socket, but never after a CONNACK that refuses it. */
import { setTimeout as sleep } from 'node:timers/promises'
import { onJwpAndMosquitto } from '../support/reference/for-test.js'
import { MqttJs } from '../support/reference/stock/mqtt-js.js'

onJwpAndMosquitto(
  'MQTT.js clients, also those that are logging in, come through a rolling restart and miss nothing',
  {},
  async (t, deployment) => {
    const { site } = deployment
    const mqtt = new MqttJs(site)
    const openLamps = (group: string, count: number) =>
      Array.from({ length: count }, (_, k) => mqtt.open('lamp', { session: `${group}-${k}` }))
    const backend = await mqtt.connect('backend', { session: 'backend' })
    const lamps = openLamps('lamp', 6)
    await Promise.all(lamps.map((lamp) => lamp.subscribe('dev/lamp/set')))

    const commands: string[] = []
    for (const host of site.servers.map((each) => deployment.brokerHost(each))) {
      const command = `restart-${commands.length}`
      commands.push(command)
      // A disk that pauses for a second keeps the logins unfinished until the shutdown begins.
      await host.pauseDisk()
      const newcomers = openLamps(command, 9)
      backend.send('dev/lamp/set', command)
      await sleep(1_000)
      await Promise.all([deployment.restartServer(host), host.resumeDisk()])
      for (const lamp of newcomers) await lamp.untilConnected()
      await Promise.all(newcomers.map((lamp) => lamp.end()))
      await backend.untilAcknowledged(command)
    }

    for (const lamp of lamps) {
      await lamp.untilReceived('dev/lamp/set', commands.at(-1)!)
      t.deepEqual([...new Set(lamp.received('dev/lamp/set'))], commands, lamp.name)
      t.false(lamp.events('connect').slice(1).includes('new'), lamp.name)
    }
  },
)
