/** The client library of release 1e06946f works against today's servers, and today's against that release's. */
import * as current from '@jwp/client'
import { until } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { RealCluster } from '../support/real-cluster.js'
import { buildOf } from '../support/releases.js'
import { libraryAt, mqttAt } from '../support/request-clients.js'

const releasedLibrary = async (): Promise<typeof current> =>
  (await import((await buildOf('1e06946f')).client)) as typeof current

/** @param launch names the servers' `jwp`, if that is not today's */
async function failOver(
  t: ExecutionContext,
  { connect, register, LoginFailed }: typeof current,
  launch: { readonly program?: string },
): Promise<void> {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  const a = await cluster.startServer('a', undefined, [], launch)
  const b = await cluster.startServer('b', 'a', [], launch)
  await cluster.startServer('c', 'a', [], launch)
  const servers = [`localhost:${a.port}`]
  await register({ servers, username: 'ann', secret: 'horse' })
  await t.throwsAsync(connect({ servers, username: 'ann', secret: 'guess' }), { instanceOf: LoginFailed })

  const ann = await connect({ servers, username: 'ann', secret: 'horse' })
  const reader = await connect({ servers: [`localhost:${b.port}`] })
  const received = [ann, reader].map((connection) => {
    t.teardown(() => connection.close({ now: true }))
    const lines: string[] = []
    connection.on('broadcast', ({ user, activity }) => lines.push(`${user} ${String(activity['n'])}`))
    return lines
  })
  const numbers = Array.from({ length: 300 }, (_, n) => n)
  const send = (from: number, to: number): Promise<unknown> =>
    Promise.all(numbers.slice(from, to).map((n) => ann.send({ n })))
  await send(0, 100)
  await Promise.all([send(100, 200), cluster.kill('a')])
  await send(200, 300)
  t.not(ann.server?.port, a.port)
  await until(() => received.every((lines) => lines.length >= numbers.length), 'every message arrives')
  for (const lines of received)
    t.deepEqual(
      lines,
      numbers.map((n) => `ann ${n}`),
    )
}

test.serial(
  'the released library registers, logs in, publishes, receives and fails over at current servers',
  async (t) => {
    await failOver(t, await releasedLibrary(), {})
  },
)

test.serial(
  'the current library registers, logs in, publishes, receives and fails over at released servers',
  async (t) => {
    await failOver(t, current, { program: (await buildOf('1e06946f')).jwp })
  },
)

test.serial(
  'requests and properties pass between the released and the current library and server',
  async (t) => {
    const cluster = new RealCluster(t)
    const old = await cluster.startServer('a', undefined, [], { program: (await buildOf('1e06946f')).jwp })
    const { port } = await cluster.startServer('b', 'a')
    const oldLibrary = await libraryAt(t, port, {}, (await releasedLibrary()).connect)
    const newLibrary = await libraryAt(t, old.port)
    const mqtt = await mqttAt(t, old.port, 'device')
    for (const library of [oldLibrary, newLibrary])
      t.like((await Promise.all([library.request('device', { a: 1 }), mqtt.echo()]))[0], {
        activity: { a: 1 },
      })

    const contentType = 'text/plain'
    await oldLibrary.respond('old', { group: 'old' }, (request) => request.contentType)
    await newLibrary.respond('new', { group: 'new' }, (request) => request.contentType)
    t.like(await newLibrary.request('old', {}, { contentType }), { activity: { text: contentType } })
    t.like(await oldLibrary.request('new', {}, { contentType }), { activity: { text: contentType } })
  },
)

test.serial(
  'a released server that is held at a low feature level refuses a feature with its own message',
  async (t) => {
    const cluster = new RealCluster(t)
    const program = (await buildOf('1e06946f')).jwp
    const { port } = await cluster.startServer('a', undefined, ['--level', 'keep'], { program })
    const library = await libraryAt(t, port)
    const tooLow = { instanceOf: current.Refused, code: 'unsupported-version', message: /level/ }
    await t.throwsAsync(
      library.consume('jobs', { group: 'g' }, () => undefined),
      tooLow,
    )
    await t.throwsAsync(library.presence('room').set({}), tooLow)
    await t.throwsAsync(library.send({}, { topic: 'a', retain: true, ifLast: null }), {
      instanceOf: current.MessageRefused,
      message: /ifLast needs a cluster in strict mode/,
    })
    await t.notThrowsAsync(library.send({}, { topic: 'a' }))
  },
)
