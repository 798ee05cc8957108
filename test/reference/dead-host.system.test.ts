/** A host that loses power closes no connection, so only the balancer can tell its devices in time. */
import test from 'ava'
import { JwpDeployment } from '../support/reference/deployment.js'
import { deploy } from '../support/reference/for-test.js'
import { MqttJs } from '../support/reference/stock/mqtt-js.js'

for (const state of ['idle', 'publishing'])
  test(`a device that is ${state} fails over from a dead host before its keep-alive interval ends`, async (t) => {
    const deployment = await deploy(t, new JwpDeployment())
    const { site } = deployment
    const mqtt = new MqttJs(site)
    const lamp = await mqtt.connect('lamp', { session: 'lamp', keepalive: 3_600 })
    await lamp.subscribe('dev/lamp/set')
    const victim = await deployment.hostOf('lamp')
    const backend = await mqtt.connect('backend', { at: site.servers.find((host) => host !== victim)! })

    await site.powerOff(victim)
    if (state === 'publishing') lamp.send('dev/lamp/state', 'off')
    await backend.publish('dev/lamp/set', 'on')

    await lamp.untilReceived('dev/lamp/set', 'on')
    if (state === 'publishing') await lamp.untilAcknowledged('off')
    t.deepEqual(lamp.events('connect'), ['new', 'resumed'])
  })
