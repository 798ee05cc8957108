/** A server crashes with a controller's messages in its queue, and restarts after the controller has resent them. */
import { eventually } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { MosquittoDeployment } from '../support/reference/controls.js'
import { JwpDeployment } from '../support/reference/deployment.js'
import { deploy } from '../support/reference/for-test.js'
import type { Site } from '../support/reference/site.js'
import { MqttJs, type MqttJsClient } from '../support/reference/stock/mqtt-js.js'

const topic = 'dev/lamp/level'
const title = "a server's restart does not put a controller's old commands after its newest"

async function startLamp(site: Site, at = site.alpha) {
  const mqtt = new MqttJs(site)
  const lamp = await mqtt.connect('lamp', { session: 'lamp', at })
  await lamp.subscribe(topic)
  return { mqtt, lamp }
}

function count(controller: MqttJsClient, from: number, to: number): void {
  for (let n = from; n <= to; n++) controller.send(topic, String(n))
}

async function assertEndsOn(t: ExecutionContext, last: number, lamp: MqttJsClient, sender: MqttJsClient) {
  await sender.publish(topic, 'end')
  await lamp.untilReceived(topic, 'end')
  const levels = lamp.received(topic).slice(0, -1).map(Number)
  t.is(levels.at(-1), last)
  t.deepEqual(
    [...new Set(levels)],
    Array.from({ length: last }, (_, k) => k + 1),
  )
}

test(`JWP: ${title}`, async (t) => {
  // The long heartbeat timeout keeps the partitioned server a child, with a queue, until it is killed.
  const deployment = await deploy(t, new JwpDeployment({ 'silence-limit': '15s' }))
  const { site, jwp } = deployment
  const root = await jwp.untilOneTree()
  const { mqtt, lamp } = await startLamp(site, root)
  const { controller, victim } = await eventually('the controller is at a child', async () => {
    const controller = await mqtt.connect('backend', { session: 'controller' })
    const victim = await deployment.hostOf('backend')
    return victim === root ? controller.end().then(() => undefined) : { controller, victim }
  })
  count(controller, 1, 20)
  await controller.untilAcknowledged('20')

  await site.network.partition([victim], [root])
  count(controller, 21, 40)
  await eventually('the queue is on the disk', async () => {
    const queued = (await jwp.metric(victim, 'jwp_pending_entries')) ?? 0
    return queued >= 20 && (await jwp.metric(victim, 'jwp_unstored_bytes')) === 0
  })
  // The whole host, because its kernel would otherwise deliver the queue when the partition heals.
  await deployment.server(victim).crash()
  await mqtt.program.until('the controller is disconnected', () => controller.events('close').length > 0)
  await site.powerOff(victim)
  await site.network.heal()
  await controller.untilAcknowledged('40')
  count(controller, 41, 60)
  await controller.untilAcknowledged('60')

  await deployment.bootHost(victim)
  await jwp.untilOneTree()
  // A message through the restarted server follows all that it has recovered.
  await assertEndsOn(t, 60, lamp, await mqtt.connect('backend', { at: victim }))
})

test(`Mosquitto: ${title}`, async (t) => {
  const deployment = await deploy(t, new MosquittoDeployment())
  const { mqtt, lamp } = await startLamp(deployment.site)
  const controller = await mqtt.connect('backend', { session: 'controller' })
  count(controller, 1, 20)
  await lamp.untilReceived(topic, '20')

  const server = deployment.server(deployment.site.alpha)
  server.pause()
  count(controller, 21, 40)
  await server.crash()
  await deployment.startServer(deployment.site.alpha)
  await controller.untilAcknowledged('40')
  count(controller, 41, 60)
  await assertEndsOn(t, 60, lamp, controller)
})
