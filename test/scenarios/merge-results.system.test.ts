/** Server c is cut off from a and b while its clients can still reach it. Whichever log is longer, the merge ends right. */
import { connect, register } from '@jwp/client'
import { eventually } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import mqtt from 'mqtt'
import { DelayRelay } from '../support/delay-relay.js'
import { flood } from '../support/flood.js'
import { availableMode, RealCluster } from '../support/real-cluster.js'

const letters = ['a', 'b', 'c'] as const
type Letter = (typeof letters)[number]

async function start(t: ExecutionContext, ...flags: string[]) {
  const cluster = new RealCluster(t, { ...availableMode, productTimeouts: true })
  await cluster.startClock()
  const relays: DelayRelay[] = []
  // The other servers learn this address too, so only b's open link may stay.
  const fromB = await DelayRelay.to(t, await cluster.portFor('a'), 0)
  for (const letter of letters) {
    const relay = await DelayRelay.to(t, await cluster.portFor(letter), 0)
    relays.push(relay)
    const argv = [
      '--name',
      letter,
      '--advertise',
      `localhost:${relay.port}`,
      '--mqtt-will-grace',
      '500ms',
      ...flags,
    ]
    const route = { throughPort: (letter === 'c' ? relays[0]! : fromB).port }
    await cluster.startServer(
      letter,
      letter === 'a' ? undefined : 'a',
      [...argv, '--silence-limit', '2s'],
      route,
    )
  }
  const portOf = (letter: Letter): number => cluster.server(letter).port
  let commands = 0
  const jwp = async (letter: Letter, ...argv: string[]): Promise<string> => {
    const command = cluster.start(`command-${++commands}`, 0, [...argv, '-rp', String(portOf(letter))])
    t.is(await command.ended, 0, command.printed())
    return command.printed()
  }
  await jwp('a', 'level', '7')
  await jwp('a', 'retention', 'set', 'chat/#', '--age', '1h')
  return {
    retained: async (letter: Letter, filter: string): Promise<string[]> => {
      const connection = await open(t, portOf(letter))
      const topics: string[] = []
      const subscription = connection.subscribe(filter)
      await subscription.ready
      const end = filter.replace('#', 'end')
      await connection.send({}, { topic: end })
      for await (const { topic, past } of subscription) {
        if (topic === end) break
        if (past === 'retained') topics.push(topic!)
      }
      return topics.sort()
    },
    cluster,
    portOf,
    jwp,
    cut: (): void => {
      for (const relay of relays) relay.partition()
      fromB.partition({ sparesOpen: true })
    },
    untilAlone: () =>
      eventually('c has become root', () => cluster.server('c').printed().includes('became root')),
    /** @returns the root, once all that c has accepted has reached a and vice versa */
    heal: async (): Promise<string> => {
      for (const relay of [...relays, fromB]) relay.heal()
      const root = await cluster.untilOneTree(...letters)
      await eventually('the merge is over', async () => {
        const all = await Promise.all(letters.map((letter) => cluster.status(letter)))
        return all.every((each) => each?.pending === 0 && each.log.last === all[0]!.log.last)
      })
      return root
    },
  }
}

function mqttClient(t: ExecutionContext, port: number, options: mqtt.IClientOptions = {}): mqtt.MqttClient {
  const client = mqtt.connect({ port, host: 'localhost', reconnectPeriod: 100, ...options })
  t.teardown(() => client.endAsync(true))
  return client.on('error', () => undefined)
}

/** @returns the messages as `TOPIC PAYLOAD` */
async function watch(t: ExecutionContext, port: number, filter: string): Promise<string[]> {
  const seen: string[] = []
  const client = mqttClient(t, port)
  client.on('message', (topic, payload) => seen.push(`${topic} ${String(payload)}`))
  await client.subscribeAsync(filter)
  return seen
}

async function open(t: ExecutionContext, port: number, username?: string) {
  const login = { servers: [`localhost:${port}`], ...(username && { username, secret: 'horse' }) }
  if (username !== undefined) await register({ ...login, username, secret: 'horse' })
  const connection = await connect({ ...login, broadcasts: false })
  t.teardown(() => connection.close({ now: true }))
  return connection
}

const longer = { count: 300, textBytes: 10 }
const overflowing = { count: 300, textBytes: 10_000 }

for (const [what, busy, root] of [
  ['the lone server wins', ['c'], 'c'],
  ['the majority wins', ['a'], 'a'],
  ['both logs have overflowed', ['a', 'c'], 'a'],
] as const)
  test(`live devices whose wills were published are online again after a merge in which ${what}`, async (t) => {
    const { cluster, portOf, cut, heal } = await start(t, '--retention-bytes', '1MiB')
    const dashboards = [await watch(t, portOf('a'), 'status/#'), await watch(t, portOf('c'), 'status/#')]
    for (const letter of ['a', 'c'] as const) {
      const topic = `status/${letter}`
      const options = { qos: 1, retain: true } as const
      const device = mqttClient(t, portOf(letter), {
        will: { topic, payload: Buffer.from('offline'), ...options },
      })
      device.on('connect', () => device.publish(topic, 'online', options))
    }
    const areOnline = (seen: readonly string[]): boolean =>
      ['status/a', 'status/c'].every(
        (topic) => seen.findLast((each) => each.startsWith(topic)) === `${topic} online`,
      )
    await eventually('both are online', () => dashboards.every(areOnline))
    cut()
    await eventually('each side publishes a will', () => !dashboards.some(areOnline))
    const logOf = async (letter: Letter) => (await cluster.status(letter))!.log
    const before = { a: await logOf('a'), c: await logOf('c') }
    for (const letter of busy) await flood(portOf(letter), busy.length === 1 ? longer : overflowing)
    for (const letter of busy.length > 1 ? busy : [])
      await eventually(
        `${letter} has overflowed`,
        async () => (await logOf(letter)).first > before[letter].last,
      )
    t.is(await heal(), root)

    // A device on the winning side is disconnected at its next ping, which MQTT.js sends after a minute.
    await eventually('the dashboards show both online', () => dashboards.every(areOnline), 120_000)
    // A will that has left its log is merged as a retained message, which everyone gets.
    if (busy.length === 1) t.false(dashboards[root === 'a' ? 0 : 1]!.includes(`status/${root} offline`))
    const retained = await watch(t, portOf('b'), 'status/#')
    await eventually('both are retained as online', () => areOnline(retained))
  })

for (const [where, operated, busy] of [
  ['the majority, although the lone log is longer', 'b', 'c'],
  ['the majority, whose log is longer', 'b', 'a'],
  ['the lone server, whose log is shorter', 'c', 'a'],
] as const)
  test(`messages do not return after a purge at ${where}`, async (t) => {
    const { portOf, jwp, retained, cut, untilAlone, heal } = await start(t)
    const writers = { a: await open(t, portOf('a')), c: await open(t, portOf('c')) }
    const say = async (when: string): Promise<void> => {
      for (const [letter, writer] of Object.entries(writers))
        await writer.send({ when }, { topic: `chat/${letter}/${when}`, retain: true })
    }
    await say('early')
    cut()
    await untilAlone()
    await say('before')
    const lacking = operated === 'c' ? 'a, b' : 'c'
    t.regex(
      await jwp(operated, 'purge', 'chat/#'),
      new RegExp(`^warning: the change has not reached ${lacking}:`, 'm'),
    )
    await say('after')
    await flood(portOf(busy), longer)
    await heal()

    for (const letter of letters) {
      const expected = ['chat/a/after', 'chat/c/after']
      const { messages } = await (await open(t, portOf(letter))).history('chat/#')
      t.deepEqual(
        messages.flatMap(({ topic }) => (topic === 'chat/end' ? [] : [topic])).sort(),
        expected,
        letter,
      )
      t.deepEqual(await retained(letter, 'chat/#'), expected, letter)
    }
    // A child learns from the root's next report that all servers are back.
    await eventually('b warns no more', async () => !(await jwp('b', 'purge', 'other')).includes('warning'))
  })

for (const [what, busy, load] of [
  ['the lone log is longer', 'c', longer],
  ["the majority's log is longer", 'a', longer],
  ['the lone log has overflowed', 'c', overflowing],
] as const)
  test(`a merge drops what users publish at the lone server after their ban or deletion, if ${what}`, async (t) => {
    const { portOf, jwp, retained, cut, untilAlone, heal } = await start(t, '--retention-bytes', '1MiB')
    const names = ['banned', 'deleted', 'honest']
    const users = await Promise.all(names.map((name) => open(t, portOf('c'), name)))
    const seen = await watch(t, portOf('b'), 'valve/#')
    const say = (when: string): Promise<unknown> =>
      Promise.all(
        users.map((user, k) => user.send({ when }, { topic: `valve/${names[k]}/${when}`, retain: true })),
      )
    await say('early')
    cut()
    await untilAlone()
    await say('before')
    t.regex(await jwp('b', 'users', 'ban', 'banned', '--reason', 'spam: lots'), /has not reached c:/)
    t.regex(await jwp('a', 'users', 'delete', 'deleted'), /has not reached c:/)
    await say('after')
    await flood(portOf(busy), load)
    // This user is still publishing during the merge.
    const sendMore = (): void =>
      void users[0]!.send({}, { topic: 'valve/banned/more' }).then(sendMore, () => undefined)
    sendMore()
    await heal()
    await users[2]!.send({}, { topic: 'valve/end' })

    await eventually('the last message arrives', () => seen.some((each) => each.startsWith('valve/end')))
    const topicsIn = (text: string): string[] => (text.match(/valve\/\w+\/\w+/g) ?? []).sort()
    const allowed = [...names.flatMap((name) => [`${name}/early`, `${name}/before`]), 'honest/after']
    const expected = allowed.map((each) => `valve/${each}`).sort()
    // What has left the lone server's log comes back only as retained messages.
    const live = topicsIn(seen.join())
    if (load === longer) t.deepEqual(live, expected)
    else
      t.deepEqual(
        live.filter((topic) => !expected.includes(topic)),
        [],
      )
    await eventually(
      'the retained messages are merged',
      async () => (await retained('a', 'valve/#')).length >= expected.length,
    )
    t.deepEqual(await retained('c', 'valve/#'), expected)
  })

test('a change at the start of a partition already warns of the server that it has not reached', async (t) => {
  const { jwp, cut } = await start(t)
  cut()
  const printed = await Promise.all(
    (['a', 'b'] as const).map((letter) => jwp(letter, 'access', 'deny', 'publish', letter)),
  )
  for (const each of printed) t.regex(each, /^warning: the change has not reached c:/m)
})
