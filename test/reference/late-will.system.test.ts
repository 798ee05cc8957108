/** Paho has no client id by default, so nothing links its new connection to the one that a crashed server had. */
import { JwpDeployment } from '../support/reference/deployment.js'
import { onJwpAndMosquitto } from '../support/reference/for-test.js'
import { mosquitto } from '../support/reference/stock/mosquitto-clients.js'
import { MqttJs } from '../support/reference/stock/mqtt-js.js'
import { startPahoDevice } from '../support/reference/stock/paho.js'

onJwpAndMosquitto(
  "a Paho device that is back after its server's crash stays online in its retained status",
  {},
  async (t, deployment) => {
    const { site } = deployment
    const lamp = await startPahoDevice(site, 'lamp')
    const victim = await deployment.hostOf('lamp')
    const mqtt = new MqttJs(site)
    const backend = await mqtt.connect('backend', { session: 'backend' })
    await backend.subscribe('dev/+/status')
    await mqtt.connect('door', { at: victim, will: 'dev/door/status' })

    await deployment.server(victim).crash()
    const isCluster = deployment instanceof JwpDeployment
    if (!isCluster) await deployment.startServer(victim)
    await lamp.until('is back', () => lamp.lines('retained').length >= 2)
    // The door cannot come back, so its will shows that the crashed server's wills have been published.
    if (isCluster) await backend.untilReceived('dev/door/status', 'offline')
    await backend.publish('dev/backend/status', 'end')
    await backend.untilReceived('dev/backend/status', 'end')

    t.is(backend.received('dev/lamp/status').at(-1), 'online')
    const readStatus = mosquitto(site, 'sub', 'backend', '-t', 'dev/lamp/status', '-C', '1')
    t.is(await site.client.run(readStatus), 'online\n')
  },
)
