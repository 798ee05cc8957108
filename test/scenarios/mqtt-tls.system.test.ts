/** MQTT inside TLS and secure WebSockets, on a server's usual port and on `--mqtt-port`. */
import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { eventually, freePort } from '@jwp/transport'
import { TestAuthority } from '#certificates'
import test from 'ava'
import { connectAsync } from 'mqtt'
import { RawMqtt } from '../support/raw-mqtt.js'
import { RealCluster } from '../support/real-cluster.js'

const run = promisify(execFile)

test('the Mosquitto clients and MQTT.js exchange messages over TLS and WSS, and plain MQTT is refused', async (t) => {
  const authority = new TestAuthority()
  t.teardown(() => authority.end())
  const cluster = new RealCluster(t)
  cluster.authority = authority
  const secondPort = await freePort()
  const a = await cluster.startServer('a', undefined, ['--mqtt-port', String(secondPort)])
  const b = await cluster.startServer('b', 'a')
  const at = (port: number) => ['-h', 'localhost', '-p', String(port), '--cafile', authority.ca, '-q', '2']

  for (const [protocolVersion, flag] of [
    [4, '311'],
    [5, '5'],
  ] as const)
    for (const url of [
      `mqtts://localhost:${b.port}`,
      `wss://localhost:${b.port}/mqtt`,
      `wss://localhost:${secondPort}/`,
    ]) {
      const client = await connectAsync(url, {
        protocolVersion,
        ca: readFileSync(authority.ca),
        reconnectPeriod: 0,
      })
      t.teardown(() => void client.end(true))
      const received: string[] = []
      client.on('message', (_topic, payload) => received.push(payload.toString()))
      await client.subscribeAsync('down', { qos: 2 })
      await run('mosquitto_pub', [...at(secondPort), '-V', flag, '-t', 'down', '-m', url])
      t.is(await eventually('the message', () => received[0]), url)
      // Longer than a TLS record.
      const long = `${flag} ${url}`.padEnd(40_000, '.')
      await client.publishAsync('up', long, { qos: 2, retain: true })
      t.is(
        (await run('mosquitto_sub', [...at(b.port), '-V', flag, '-t', 'up', '-C', '1'])).stdout,
        `${long}\n`,
      )
    }

  for (const [version, notAuthorized] of [
    [4, 5],
    [5, 0x87],
  ] as const)
    for (const port of [a.port, secondPort]) {
      const plain = new RawMqtt(t, port, version)
      t.is(await plain.send(plain.connectPacket()).closed(), notAuthorized)
    }
})

test('--mqtt-plain admits MQTT in the clear on --mqtt-port, and nothing else', async (t) => {
  const authority = new TestAuthority()
  t.teardown(() => authority.end())
  const cluster = new RealCluster(t)
  cluster.authority = authority
  const port = await freePort()
  const a = await cluster.startServer('a', undefined, ['--mqtt-port', String(port), '--mqtt-plain'])
  await run('mosquitto_pub', [
    '-h',
    'localhost',
    '-p',
    String(port),
    '-q',
    '1',
    '-r',
    '-t',
    'a',
    '-m',
    'plain',
  ])
  const secure = ['-h', 'localhost', '-p', String(port), '--cafile', authority.ca, '-t', 'a', '-C', '1']
  t.is((await run('mosquitto_sub', secure)).stdout, 'plain\n')

  t.is((await new RawMqtt(t, a.port, 5).connect()).reasonCode, 0x87)
  for (const words of [
    'GET /status HTTP/1.1\r\nHost: localhost\r\n\r\n',
    '{"command":"LOGIN","username":"anonymous"}\n',
  ])
    t.regex(await text(connect(port, '127.0.0.1').end(words)), /speaks TLS only/)
})

test('large and small messages arrive whole and in order over TLS and WSS', async (t) => {
  const authority = new TestAuthority()
  t.teardown(() => authority.end())
  const cluster = new RealCluster(t)
  cluster.authority = authority
  const { port } = await cluster.startServer('a')
  const payloads = [1_900_000, 1, 70_000, 1_000_000, 2].map((length) => randomBytes(length))
  for (const scheme of ['mqtts', 'wss']) {
    const options = { ca: readFileSync(authority.ca), reconnectPeriod: 0 }
    const client = await connectAsync(`${scheme}://localhost:${port}`, options)
    t.teardown(() => void client.end(true))
    const received: Buffer[] = []
    client.on('message', (_topic, payload) => received.push(payload))
    await client.subscribeAsync(scheme, { qos: 1 })
    await Promise.all(payloads.map((payload) => client.publishAsync(scheme, payload, { qos: 1 })))
    await eventually('the messages', () => received.length === payloads.length)
    t.true(received.every((payload, k) => payload.equals(payloads[k]!)))
  }
})
