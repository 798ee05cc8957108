/** Room presence on real processes: members survive the loss of their servers, and dead members are removed. */
import { once } from 'node:events'
import { connect, type Connection, type Room } from '@jwp/client'
import { eventually } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { connectAsync } from 'mqtt'
import { LineClient } from '../support/line-client.js'
import { RealCluster } from '../support/real-cluster.js'

async function open(t: ExecutionContext, port: number): Promise<Connection> {
  const connection = await connect({ servers: [`localhost:${port}`] })
  t.teardown(() => connection.close({ now: true }))
  return connection
}

async function startTree(
  t: ExecutionContext,
  letters: string,
  productTimeouts = false,
): Promise<RealCluster> {
  const cluster = new RealCluster(t, { productTimeouts })
  await cluster.startClock()
  await cluster.startOnDisk('a')
  await Promise.all([...letters.slice(1)].map((letter) => cluster.startOnDisk(letter, 'a')))
  await cluster.untilOneTree(...letters)
  return cluster
}

function record(room: Room<string>): string[] {
  const events: string[] = []
  for (const event of ['join', 'update', 'leave'] as const)
    room.on(event, (_id, { state }) => events.push(`${event} ${state}`))
  return events
}

/** A member that never fails over, so that it dies with its server. */
async function rawMember(t: ExecutionContext, port: number, state: string): Promise<LineClient> {
  const client = new LineClient(t, port)
  client.send({ command: 'LOGIN', username: 'anonymous', features: ['ack', 'rooms'] })
  await client.take('LOGIN_SUCCESS')
  client.send({ command: 'JOIN_ROOM', id: 1, topic: 'room', state })
  await client.take('ROOM_UPDATED')
  return client
}

const statesOf = ({ members }: Room<string>): string =>
  Array.from(members.values(), ({ state }) => state)
    .sort()
    .join()

test.serial(
  'a drain, SIGTERM and SIGKILL cause a leave event only for the member that dies with its server',
  async (t) => {
    const cluster = await startTree(t, 'abcde')
    const mover = await open(t, cluster.server('a').port)
    const watcher = await open(t, cluster.server('e').port)
    const [own, seen] = [mover, watcher].map((each) => each.presence<string>('room')) as [
      Room<string>,
      Room<string>,
    ]
    await own.set('mover')
    await eventually('the member is seen', () => seen.members.size === 1)
    const events = [own, seen].map(record)
    for (const how of ['drain', 'SIGTERM', 'SIGKILL'] as const) {
      const { port } = mover.server!
      if (how === 'SIGKILL') await rawMember(t, port, 'doomed')
      if (how === 'SIGKILL')
        await eventually('both see both', () => events.every(({ length }) => length === 1))
      if (how === 'drain') t.is(await cluster.start('jwp', 0, ['drain', '-rp', `${port}`]).ended, 0)
      else [...cluster.servers.values()].find((each) => each.port === port)!.child.kill(how)
      await eventually(`the member has moved after ${how}`, () => (mover.server?.port ?? port) !== port)
    }
    // The dead member is removed only after its grace period. By then, any wrong leave event caused by the earlier
    // server changes would have appeared too.
    await eventually('the dead member has left', () => events.every(({ length }) => length >= 2))
    await own.set('last')
    await eventually('the last state is seen', () => statesOf(seen) === 'last')
    t.deepEqual(events, Array(2).fill(['join doomed', 'leave doomed', 'update last']))
  },
)

test.serial('a member whose process is killed leaves, and one that was only paused comes back', async (t) => {
  const cluster = new RealCluster(t)
  const { port } = await cluster.startServer('a', undefined, ['--client-silence', '2s'])
  const room = (await open(t, port)).presence<string>('room')
  const events = record(room)
  const program = `import { connect } from '${import.meta.resolve('@jwp/client')}'
    await (await connect({ servers: 'localhost:${port}' })).presence('room', { graceMs: 200 }).set('member')`
  const { child } = cluster.startCommand('member', 0, [
    process.execPath,
    '--input-type=module',
    '-e',
    program,
  ])
  for (const signal of [undefined, 'SIGSTOP', 'SIGCONT', 'SIGKILL'] as const) {
    const before = events.length
    if (signal !== undefined) child.kill(signal)
    await eventually(`an event after ${signal}`, () => events.length > before)
  }
  t.deepEqual(events, ['join member', 'leave member', 'join member', 'leave member'])
})

test.serial(
  'after a restart of all servers, dead room members are removed and live ones remain',
  async (t) => {
    const cluster = await startTree(t, 'ab')
    const room = (await open(t, cluster.server('b').port)).presence<string>('room')
    await room.set('living')
    await rawMember(t, cluster.server('a').port, 'doomed')
    await eventually('both are seen', () => room.members.size === 2)
    const events = record(room)
    await cluster.killEverything()
    await cluster.startClock()
    await Promise.all([cluster.startOnDisk('a'), cluster.startOnDisk('b', 'a')])
    await eventually('the ghost has left', () => events.length > 0)
    await room.set('still living')
    t.deepEqual(events, ['leave doomed', 'update still living'])
  },
)

test.serial("MQTT and SSE clients can read a room's members, but cannot forge one", async (t) => {
  const cluster = new RealCluster(t)
  const { port } = await cluster.startServer('a')
  const room = (await open(t, port)).presence<string>('chat/1')
  await room.set('here')
  const topic = `$members/chat/1/${room.id}`

  const mqtt = await connectAsync({ host: 'localhost', port, protocolVersion: 5, reconnectPeriod: 0 })
  t.teardown(() => void mqtt.end(true))
  const heard: string[] = []
  mqtt.on('message', (name, payload) => heard.push(`${name} ${payload.toString()}`))
  t.like(await mqtt.subscribeAsync('$members/chat/+/+', { qos: 1 }), [{ qos: 0 }])

  const stop = new AbortController()
  t.teardown(() => stop.abort())
  const url = `http://localhost:${port}/events?subscribe=${encodeURIComponent('$members/chat/1/+')}`
  const { body, status } = await fetch(url, { signal: stop.signal })
  t.is(status, 200)
  let text = ''
  const reader = body!.pipeThrough(new TextDecoderStream()).getReader()
  while (!text.includes(topic)) text += (await reader.read()).value!
  t.regex(text, /"state":"here"/)

  mqtt.on('error', () => undefined)
  const refused = Promise.race([
    mqtt.publishAsync(topic, '', { qos: 1, retain: true }),
    once(mqtt as never, 'close'),
  ])
  await refused.catch(() => undefined)
  await room.set('still here')
  await room.leave()
  await eventually('MQTT has all three', () => heard.length === 3)
  t.deepEqual(heard, [`${topic} {"state":"here"}`, `${topic} {"state":"still here"}`, `${topic} `])
})

test.serial('a malformed JOIN_ROOM is refused, and the connection and its membership go on', async (t) => {
  const cluster = new RealCluster(t)
  const { port } = await cluster.startServer('a')
  const room = (await open(t, port)).presence<string>('room')
  const client = await rawMember(t, port, 'member')
  const malformed = [
    ...['', 'a/#', '$user/ann', 7, undefined].map((topic) => ({ topic })),
    ...[-1, 30_001, '5', 0.5].map((graceMs) => ({ graceMs })),
    ...['x'.repeat(16_383), JSON.parse('['.repeat(127) + ']'.repeat(127)) as unknown].map((state) => ({
      state,
    })),
  ]
  for (const fields of malformed)
    t.like(await client.ask({ command: 'JOIN_ROOM', id: 2, topic: 'room', ...fields }), {
      command: 'ROOM_FAILED',
      id: 2,
      code: 'malformed',
    })
  t.is(statesOf(room), 'member')
  t.like(await client.ask({ command: 'LEAVE_ROOM', id: 3, topic: 'room' }), {
    command: 'ROOM_UPDATED',
    id: 3,
  })
  await eventually('it has left', () => room.members.size === 0)
})
