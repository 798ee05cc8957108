/** The first server restarts empty, with its old flags. What it accepts meanwhile is checked against the cluster's rules. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { connect, register } from '@jwp/client'
import test, { type ExecutionContext } from 'ava'
import { ChatHistory, numbers, smallLog, until } from '../support/chat-history.js'
import { LineClient } from '../support/line-client.js'
import { RawMqtt } from '../support/raw-mqtt.js'
import { RealNetwork } from '../support/real-network.js'
import { mqttAt } from '../support/request-clients.js'

/** Three servers with the user ann, the banned user bob, and a denied topic. */
class Cluster {
  readonly network: RealNetwork
  readonly #t: ExecutionContext
  readonly #flags: readonly string[]

  constructor(t: ExecutionContext, flags: readonly string[] = []) {
    this.#t = t
    this.#flags = flags
    this.network = new RealNetwork(t)
  }

  port(letter: string): number {
    return this.network.server(letter).port
  }

  start(letter: string, parent?: string): Promise<unknown> {
    return this.network.startServer(letter, parent, [
      '--data',
      join(this.network.folder, letter),
      ...this.#flags,
    ])
  }

  operate(letter: string, ...argv: string[]): Promise<void> {
    return new ChatHistory(this.network).operate(letter, ...argv)
  }

  async begin(): Promise<void> {
    await this.start('a')
    await Promise.all([this.start('b', 'a'), this.start('c', 'a')])
    for (const username of ['ann', 'bob'])
      await register({ servers: [`localhost:${this.port('b')}`], username, secret: 'right' })
    await this.operate('b', 'users', 'ban', 'bob')
    await this.operate('b', 'access', 'deny', 'publish', 'secret/#')
  }

  /**
   * Restarts a with an empty folder. The other servers are paused until `merge`, to prolong the time that a is alone.
   */
  async emptyFirst(): Promise<void> {
    await this.network.kill('a')
    await this.network.untilOneTree('b', 'c')
    this.#signal('SIGSTOP')
    rmSync(join(this.network.folder, 'a'), { recursive: true })
    await this.start('a')
  }

  async merge(...more: string[]): Promise<void> {
    this.#signal('SIGCONT')
    this.#t.regex(await this.network.untilOneTree('a', 'b', 'c', ...more), /[bc]/)
    await until('nothing is pending', async () => {
      const statuses = await Promise.all(['a', ...more].map((letter) => this.network.status(letter)))
      return statuses.every((status) => status?.pending === 0 && status.role === 'child')
    })
  }

  async logIn(letter: string, username: string, fields: object = {}): Promise<LineClient> {
    const client = new LineClient(this.#t, this.port(letter))
    if (username !== 'anonymous') client.say({ command: 'REGISTER', username, secret: 'guess' })
    client.say({ command: 'LOGIN', username, secret: 'guess', features: ['topics', 'groups'], ...fields })
    await client.take('LOGIN_SUCCESS')
    return client
  }

  /** The matching history as sorted `user topic` strings. */
  async history(letter: string, filter: string): Promise<string[]> {
    const url = `http://localhost:${this.port(letter)}/history?limit=100&topic=${encodeURIComponent(filter)}`
    const { messages } = (await (await fetch(url)).json()) as {
      messages: { topic: string; activity: { authenticated_user: string } }[]
    }
    return messages.map(({ topic, activity }) => `${activity.authenticated_user} ${topic}`).sort()
  }

  async retained(letter: string): Promise<string[]> {
    const reader = new RawMqtt(this.#t, this.port(letter), 5)
    await reader.connect()
    await reader.subscribe('#')
    await reader.publish('end', 'end')
    return (await reader.messagesUntil('end')).map(({ topic }) => topic).sort()
  }

  #signal(signal: NodeJS.Signals): void {
    for (const letter of ['b', 'c']) this.network.server(letter).child.kill(signal)
  }
}

async function publish(client: LineClient, ...topics: string[]): Promise<void> {
  for (const topic of topics)
    client.say({ command: 'ACTIVITY_MESSAGE', topic, retain: true, activity: { topic } })
  client.say({ command: 'PING' })
  await client.take('PONG')
}

test.serial(
  "only an emptied server's permitted entries are merged, and publishers of the others are notified",
  async (t) => {
    const cluster = new Cluster(t)
    const { network } = cluster
    await cluster.begin()
    await cluster.emptyFirst()
    // A second empty server, which joins the first.
    await cluster.start('d', 'a')

    const ann = await cluster.logIn('a', 'ann', { device: 'phone' })
    ann.say({ command: 'SUBSCRIBE', filters: ['mail/#'], durable: true })
    ann.say({ command: 'CONSUME', id: 1, group: 'thief', filter: 'jobs/#' })
    await ann.take('CONSUMING')
    await publish(ann, 'open/ann', 'secret/ann')
    const bob = await cluster.logIn('d', 'bob')
    await publish(bob, 'open/bob')
    await publish(await cluster.logIn('d', 'carl'), 'open/carl', 'secret/carl')
    const library = await connect({ servers: [`localhost:${cluster.port('a')}`], broadcasts: false })
    t.teardown(() => library.close({ now: true }))
    // More entries than the cluster's log has.
    await Promise.all(numbers(0, 500).map((n) => library.send({ n }, { topic: 'flood' })))
    await library.send({}, { topic: 'open/library' })
    const device = { clientId: 'sensor', clean: false, properties: { sessionExpiryInterval: 600 } }
    const will = (topic: string) => ({ topic, payload: Buffer.from('{}'), retain: true })
    const annsDevice = new RawMqtt(t, cluster.port('a'), 5)
    await annsDevice.connect({
      ...device,
      username: 'ann',
      password: Buffer.from('guess'),
      will: will('open/will'),
    })
    await annsDevice.publish('open/mqtt', '{}', { qos: 2 })
    const delayed = { ...will('secret/will'), properties: { willDelayInterval: 1 } }
    await new RawMqtt(t, cluster.port('a'), 5).connect({ ...device, will: delayed })
    await cluster.operate('a', 'access', 'allow', 'subscribe', '$sys/events')
    await cluster.operate('a', 'access', 'deny', 'publish', 'more/#')

    await cluster.merge('d')
    t.like(await ann.take('REGISTER_FAILED'), { code: 'name-taken' })
    t.regex(String((await bob.take('REGISTER_FAILED'))['info']), /discarded 1 messages of bob/)
    await ann.untilClosed()
    t.regex(network.server('a').printed(), /joined an older cluster, and discarded \d+ messages of .*"ann"/)
    await library.send({}, { topic: 'open/library' })

    // A later will with the same delay shows that the denied one has had its time.
    const witness = new RawMqtt(t, cluster.port('b'), 5)
    await witness.connect({ ...device, clientId: 'witness', will: { ...delayed, topic: 'open/witness' } })
    witness.socket.destroy()
    await until(
      'the later will is published',
      async () => (await cluster.history('b', 'open/witness')).length > 0,
    )
    for (const letter of ['a', 'b', 'd']) {
      t.deepEqual(await cluster.history(letter, 'secret/#'), [])
      t.deepEqual(await cluster.history(letter, 'open/#'), [
        ...['anonymous open/library', 'anonymous open/library', 'anonymous open/witness', 'carl open/carl'],
      ])
      t.deepEqual(await cluster.retained(letter), ['open/carl', 'open/witness'])
    }

    const servers = [`localhost:${cluster.port('a')}`]
    await t.throwsAsync(connect({ servers, username: 'ann', secret: 'guess' }))
    const phone = await connect({ servers, username: 'ann', secret: 'right', device: 'phone' })
    t.teardown(() => phone.close({ now: true }))
    t.deepEqual(phone.durable, [])
    const sensor = new RawMqtt(t, cluster.port('b'), 5)
    t.like(await sensor.connect({ ...device, username: 'ann', password: Buffer.from('right') }), {
      reasonCode: 0,
      sessionPresent: false,
    })
    t.true((await new RawMqtt(t, cluster.port('b'), 5).connect(device)).sessionPresent)
    const printedBy = async (...argv: string[]): Promise<string> => {
      const command = network.start(argv[0]!, 0, [...argv, '-rp', String(cluster.port('b'))])
      await command.ended
      return command.printed()
    }
    t.regex(await printedBy('groups'), /no consumer groups/)
    t.deepEqual((await printedBy('access', 'list')).match(/^(allow|deny) \S+ \S+/gm)?.sort(), [
      'deny publish more/#',
      'deny publish secret/#',
    ])
  },
)

test.serial(
  "messages already dropped from the emptied server's log are also checked against the cluster's rules",
  async (t) => {
    const cluster = new Cluster(t, smallLog)
    await cluster.begin()
    await cluster.emptyFirst()
    await publish(await cluster.logIn('a', 'ann'), 'open/ann', 'open/early')
    await publish(await cluster.logIn('a', 'anonymous'), 'open/early', 'secret/early')
    await cluster.operate('a', 'access', 'allow', 'subscribe', '$sys/events')
    const chat = new ChatHistory(cluster.network)
    await chat.publish('a', numbers(0, 300))
    await until('the log is cut', async () => (await cluster.network.status('a'))!.log.first > 100)

    await cluster.merge()
    await until('the allowed value arrives', async () => (await cluster.retained('b')).length > 0)
    await until('its history is copied', async () => (await cluster.history('b', 'open/#')).length > 0)
    for (const letter of ['a', 'b']) {
      t.deepEqual(await cluster.retained(letter), ['open/early'])
      t.deepEqual(await cluster.history(letter, 'secret/#'), [])
      t.deepEqual(await cluster.history(letter, 'open/#'), ['anonymous open/early'])
    }
    t.regex(cluster.network.server('a').printed(), /discarded 2 retained messages/)
  },
)

test.serial(
  'an empty server that waits for its parent accepts no message before it has the ACLs',
  async (t) => {
    const cluster = new Cluster(t)
    const { network } = cluster
    await cluster.begin()
    network.server('a').child.kill('SIGSTOP')
    const port = await network.portFor('d')
    const d = network.start('d', port, [
      'server',
      '-lp',
      `${port}`,
      '-rp',
      `${cluster.port('a')}`,
      '-s',
      'aaa',
    ])
    await until('d listens', () => d.printed().includes('listening'))
    const device = new RawMqtt(t, port, 5)
    device.send(device.connectPacket(), device.publishPacket('secret/x', '{}', { qos: 1 }))
    const posted = fetch(`http://localhost:${port}/publish?topic=secret/x`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: '{}',
    })
    await until('both are connected', async () => {
      const status = (await (await fetch(`http://localhost:${port}/status`)).json()) as { clients: number }
      return status.clients === 2
    })
    network.server('a').child.kill('SIGCONT')
    t.is((await posted).status, 403)
    t.is((await device.take('puback')).reasonCode, 0x87)
  },
)

test.serial('a request whose Response Topic the cluster denies is discarded in the merge', async (t) => {
  const cluster = new Cluster(t)
  await cluster.begin()
  await cluster.emptyFirst()
  const requester = await mqttAt(t, cluster.port('a'), 'replies')
  await requester.publish('ask/denied', 'x', { responseTopic: 'secret/a' })
  await requester.publish('ask/allowed', 'x', { responseTopic: 'replies' })
  await cluster.merge()
  await until(
    'the allowed request has entered',
    async () => (await cluster.history('b', 'ask/allowed')).length > 0,
  )
  t.deepEqual(await cluster.history('b', 'ask/#'), ['anonymous ask/allowed'])
})
