/** Request-reply and message properties with the servers and client library of release 873154ce. */
import type * as Library from '@jwp/client'
import { NotPublished } from '@jwp/client'
import { eventually } from '@jwp/transport'
import test from 'ava'
import { RealCluster } from '../support/real-cluster.js'
import { buildOf } from '../support/releases.js'
import { libraryAt, mqttAt, readerOf } from '../support/request-clients.js'

test('requests and properties pass through an older root, and unsupported operations fail with an error', async (t) => {
  const released = await buildOf('873154ce')
  const cluster = new RealCluster(t)
  const old = await cluster.startServer('a', undefined, [], { program: released.jwp })
  const { port } = await cluster.startServer('b', 'a')
  const oldLibrary = await libraryAt(t, port, {}, ((await import(released.client)) as typeof Library).connect)
  const [atNew, atOld] = [await libraryAt(t, port), await libraryAt(t, old.port)]
  const mqtt = await mqttAt(t, old.port, 'device')
  for (const library of [oldLibrary, atNew])
    t.like((await Promise.all([library.request('device', { a: 1 }), mqtt.echo()]))[0], { activity: { a: 1 } })

  const contentType = 'text/plain'
  await oldLibrary.respond('old', { group: 'old' }, () => ({ a: 2 }))
  await atOld.respond('new', { group: 'new' }, (request) => request.contentType)
  t.like(await atNew.request('old', {}, { contentType }), { activity: { a: 2 } })
  t.like(await atNew.request('new', {}, { contentType }), { activity: { text: contentType } })

  const tooOld = { instanceOf: NotPublished, message: /upgrade/ }
  await t.throwsAsync(atOld.sendRaw('device', '', { contentType }), tooOld)
  const next = await readerOf(atNew, 'service')
  await mqtt.publish('service', '', { responseTopic: 'device' })
  await t.throwsAsync(atNew.respond(await next(), {}), tooOld)

  // A failover skips the older server, which would drop the properties.
  const reasons: string[] = []
  atNew.on('disconnected', (_server, why) => reasons.push(why))
  cluster.server('b').child.kill('SIGSTOP')
  const sent = atNew.sendRaw('device', '', { contentType })
  await cluster.kill('b')
  await eventually('the older server is skipped', () =>
    reasons.some((why) => why.includes('message properties')),
  )
  await cluster.startServer('b', 'a')
  await sent
  t.like((await mqtt.next()).properties, { contentType })
})
