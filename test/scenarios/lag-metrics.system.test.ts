/** `/metrics` shows a subscriber that stops reading or acknowledging, whatever its protocol. */
import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { eventually } from '@jwp/transport'
import test from 'ava'
import { ask } from '../support/ask-http.js'
import { flood } from '../support/flood.js'
import { PausableReader } from '../support/pausable-reader.js'
import { RawMqtt } from '../support/raw-mqtt.js'
import { RealCluster } from '../support/real-cluster.js'

const scrape = async (port: number): Promise<string> =>
  (await ask({ port, path: '/metrics', tls: false }))!.text

const valueIn = (metrics: string, series: string): number =>
  Number(
    metrics
      .split('\n')
      .find((line) => line.startsWith(`${series} `))
      ?.slice(series.length),
  )

async function untilValue(port: number, series: string, holds: (value: number) => boolean): Promise<void> {
  let value: number
  await eventually(
    () => `${series} changes from ${value}`,
    async () => holds((value = valueIn(await scrape(port), series))),
  )
}

test('an MQTT subscriber and a shared subscription that acknowledge nothing have their exact lag', async (t) => {
  const { port } = await new RealCluster(t).startServer('a')
  for (const filter of ['t', '$share/workers/t']) {
    const subscriber = new RawMqtt(t, port, 5)
    await subscriber.connect({ clientId: `reader-${filter.length}`, properties: { receiveMaximum: 20 } })
    await subscriber.subscribe(filter, { qos: 1 })
  }
  t.is(valueIn(await scrape(port), 'jwp_subscriber_lag_max{protocol="mqtt"}'), 0)
  await flood(port, { count: 2_000, textBytes: 10, topicOf: () => 't' })
  await untilValue(port, 'jwp_subscriber_lag_max{protocol="mqtt"}', (lag) => lag === 1_980)
  await untilValue(port, 'jwp_group_lag{group="workers"}', (lag) => lag === 1_980)
  const metrics = await scrape(port)
  t.is(valueIn(metrics, 'jwp_lagging_subscribers{protocol="mqtt"}'), 1)
  t.notRegex(metrics, /reader-/)
})

test('JSON and SSE subscribers have lag until they read again', async (t) => {
  const { port } = await new RealCluster(t).startServer('a')
  const reader = await PausableReader.login(t, port)
  const request = get({ host: '127.0.0.1', port, path: '/events' })
  t.teardown(() => void request.destroy())
  const [events] = (await once(request, 'response')) as [IncomingMessage]
  t.is(events.statusCode, 200)
  reader.stopReading()
  await flood(port, { count: 30_000, textBytes: 1_000 })
  const series = ['json', 'sse'].map((protocol) => `jwp_subscriber_lag_max{protocol="${protocol}"}`)
  for (const each of series) await untilValue(port, each, (lag) => lag > 1_000 && lag < 30_000)
  reader.readAgain()
  events.on('error', () => undefined).resume()
  for (const each of series) await untilValue(port, each, (lag) => lag === 0)
})

test('a stalled MQTT subscriber is counted once the log has dropped messages that it waits for', async (t) => {
  const { port } = await new RealCluster(t).startServer('a', undefined, ['--retention-bytes', '1048576'])
  for (const filter of ['t', 'quiet']) {
    const subscriber = new RawMqtt(t, port, 5)
    await subscriber.connect({ clientId: filter, properties: { receiveMaximum: 20 } })
    await subscriber.subscribe(filter, { qos: 1 })
  }
  const series = 'jwp_subscribers_behind_retention{protocol="mqtt"}'
  t.is(valueIn(await scrape(port), series), 0)
  await flood(port, { count: 6_000, textBytes: 4_000, topicOf: () => 't' })
  await untilValue(port, series, (count) => count === 1)
})

test('every counter has its series before the first event', async (t) => {
  const { port } = await new RealCluster(t).startServer('a')
  const metrics = await scrape(port)
  for (const [, name] of metrics.matchAll(/^# TYPE (jwp_\w+) counter$/gm))
    t.regex(metrics, new RegExp(`^${name}[ {]`, 'm'))
  for (const event of ['orphaned', 'child-lost', 'entries-cut', 'start-failed', 'disk-stalled'])
    t.is(valueIn(metrics, `jwp_events_total{event="${event}"}`), 0)
})
