/**
 * The cluster's first server loses its data and restarts with the same flags, so it runs alone without accounts or
 * ACLs. When it rejoins, everything that it accepted meanwhile is checked against the cluster's rules.
 */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { connect, register } from '@jwp/client'
import test, { type ExecutionContext } from 'ava'
import { ChatHistory, numbers, smallLog, until } from '../support/chat-history.js'
import { LineClient } from '../support/line-client.js'
import { RawMqtt } from '../support/raw-mqtt.js'
import { RealCluster } from '../support/real-cluster.js'
import { mqttAt } from '../support/request-clients.js'

/** Three servers with the user ann, the banned user bob, and a denied topic. */
class Fixture {
  readonly cluster: RealCluster
  readonly #t: ExecutionContext
  readonly #flags: readonly string[]

  constructor(t: ExecutionContext, flags: readonly string[] = []) {
    this.#t = t
    this.#flags = flags
    this.cluster = new RealCluster(t)
  }

  port(letter: string): number {
    return this.cluster.server(letter).port
  }

  start(letter: string, parent?: string): Promise<unknown> {
    return this.cluster.startServer(letter, parent, [
      '--data',
      join(this.cluster.folder, letter),
      ...this.#flags,
    ])
  }

  operate(letter: string, ...argv: string[]): Promise<void> {
    return new ChatHistory(this.cluster).operate(letter, ...argv)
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
    await this.cluster.kill('a')
    await this.cluster.untilOneTree('b', 'c')
    this.#signal('SIGSTOP')
    rmSync(join(this.cluster.folder, 'a'), { recursive: true })
    await this.start('a')
  }

  async merge(...more: string[]): Promise<void> {
    this.#signal('SIGCONT')
    this.#t.regex(await this.cluster.untilOneTree('a', 'b', 'c', ...more), /[bc]/)
    await until('nothing is pending', async () => {
      const statuses = await Promise.all(['a', ...more].map((letter) => this.cluster.status(letter)))
      return statuses.every((status) => status?.pending === 0 && status.role === 'child')
    })
  }

  async logIn(letter: string, username: string, fields: object = {}): Promise<LineClient> {
    const client = new LineClient(this.#t, this.port(letter))
    if (username !== 'anonymous') client.send({ command: 'REGISTER', username, secret: 'guess' })
    client.send({ command: 'LOGIN', username, secret: 'guess', features: ['topics', 'groups'], ...fields })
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
    for (const letter of ['b', 'c']) this.cluster.server(letter).child.kill(signal)
  }
}

async function publish(client: LineClient, ...topics: string[]): Promise<void> {
  for (const topic of topics)
    client.send({ command: 'ACTIVITY_MESSAGE', topic, retain: true, activity: { topic } })
  client.send({ command: 'PING' })
  await client.take('PONG')
}

test.serial(
  'when a wiped server rejoins, only its entries that the ACLs permit are merged, and publishers of the others are notified',
  async (t) => {
    // A server that has joined the wiped one would keep a strict cluster apart.
    const fixture = new Fixture(t, ['--no-strict'])
    const { cluster } = fixture
    await fixture.begin()
    await fixture.emptyFirst()
    // Attach a second empty server to the wiped server a.
    await fixture.start('d', 'a')

    const ann = await fixture.logIn('a', 'ann', { device: 'phone' })
    ann.send({ command: 'SUBSCRIBE', filters: ['mail/#'], durable: true })
    ann.send({ command: 'CONSUME', id: 1, group: 'thief', filter: 'jobs/#' })
    await ann.take('CONSUMING')
    await publish(ann, 'open/ann', 'secret/ann')
    const bob = await fixture.logIn('d', 'bob')
    await publish(bob, 'open/bob')
    await publish(await fixture.logIn('d', 'carl'), 'open/carl', 'secret/carl')
    const library = await connect({ servers: [`localhost:${fixture.port('a')}`], broadcasts: false })
    t.teardown(() => library.close({ now: true }))
    // Make the wiped server's log longer than the cluster's. The cluster's log must still win the merge.
    await Promise.all(numbers(0, 500).map((n) => library.send({ n }, { topic: 'flood' })))
    await library.send({}, { topic: 'open/library' })
    const device = { clientId: 'sensor', clean: false, properties: { sessionExpiryInterval: 600 } }
    const will = (topic: string) => ({ topic, payload: Buffer.from('{}'), retain: true })
    const annsDevice = new RawMqtt(t, fixture.port('a'), 5)
    await annsDevice.connect({
      ...device,
      username: 'ann',
      password: Buffer.from('guess'),
      will: will('open/will'),
    })
    await annsDevice.publish('open/mqtt', '{}', { qos: 2 })
    const delayed = { ...will('secret/will'), properties: { willDelayInterval: 1 } }
    await new RawMqtt(t, fixture.port('a'), 5).connect({ ...device, will: delayed })
    await fixture.operate('a', 'access', 'allow', 'subscribe', '$sys/events')
    await fixture.operate('a', 'access', 'deny', 'publish', 'more/#')

    await fixture.merge('d')
    t.like(await ann.take('REGISTER_FAILED'), { code: 'name-taken' })
    t.regex(String((await bob.take('REGISTER_FAILED'))['info']), /discarded 1 messages of bob/)
    await ann.untilClosed()
    t.regex(cluster.server('a').printed(), /joined an older cluster, and discarded \d+ messages of .*"ann"/)
    await library.send({}, { topic: 'open/library' })

    // Trigger an allowed will with the same delay. Once it is published, the earlier, denied will would have been
    // published too.
    const witness = new RawMqtt(t, fixture.port('b'), 5)
    await witness.connect({ ...device, clientId: 'witness', will: { ...delayed, topic: 'open/witness' } })
    witness.socket.destroy()
    await until(
      'the later will is published',
      async () => (await fixture.history('b', 'open/witness')).length > 0,
    )
    for (const letter of ['a', 'b', 'd']) {
      t.deepEqual(await fixture.history(letter, 'secret/#'), [])
      t.deepEqual(await fixture.history(letter, 'open/#'), [
        ...['anonymous open/library', 'anonymous open/library', 'anonymous open/witness', 'carl open/carl'],
      ])
      t.deepEqual(await fixture.retained(letter), ['open/carl', 'open/witness'])
    }

    const servers = [`localhost:${fixture.port('a')}`]
    await t.throwsAsync(connect({ servers, username: 'ann', secret: 'guess' }))
    const phone = await connect({ servers, username: 'ann', secret: 'right', device: 'phone' })
    t.teardown(() => phone.close({ now: true }))
    t.deepEqual(phone.durable, [])
    const sensor = new RawMqtt(t, fixture.port('b'), 5)
    t.like(await sensor.connect({ ...device, username: 'ann', password: Buffer.from('right') }), {
      reasonCode: 0,
      sessionPresent: false,
    })
    t.true((await new RawMqtt(t, fixture.port('b'), 5).connect(device)).sessionPresent)
    const printedBy = async (...argv: string[]): Promise<string> => {
      const command = cluster.start(argv[0]!, 0, [...argv, '-rp', String(fixture.port('b'))])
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
    const fixture = new Fixture(t, smallLog)
    await fixture.begin()
    await fixture.emptyFirst()
    await publish(await fixture.logIn('a', 'ann'), 'open/ann', 'open/early')
    await publish(await fixture.logIn('a', 'anonymous'), 'open/early', 'secret/early')
    await fixture.operate('a', 'access', 'allow', 'subscribe', '$sys/events')
    const chat = new ChatHistory(fixture.cluster)
    await chat.publish('a', numbers(0, 300))
    await until('the log is cut', async () => (await fixture.cluster.status('a'))!.log.first > 100)

    await fixture.merge()
    await until('the allowed value arrives', async () => (await fixture.retained('b')).length > 0)
    await until('its history is copied', async () => (await fixture.history('b', 'open/#')).length > 0)
    for (const letter of ['a', 'b']) {
      t.deepEqual(await fixture.retained(letter), ['open/early'])
      t.deepEqual(await fixture.history(letter, 'secret/#'), [])
      t.deepEqual(await fixture.history(letter, 'open/#'), ['anonymous open/early'])
    }
    t.regex(fixture.cluster.server('a').printed(), /discarded 2 retained messages/)
  },
)

test.serial(
  'an empty server that waits for its parent accepts no message before it has the ACLs',
  async (t) => {
    const fixture = new Fixture(t)
    const { cluster } = fixture
    await fixture.begin()
    cluster.server('a').child.kill('SIGSTOP')
    const port = await cluster.portFor('d')
    const d = cluster.start('d', port, [
      'server',
      '-lp',
      `${port}`,
      '-rp',
      `${fixture.port('a')}`,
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
    cluster.server('a').child.kill('SIGCONT')
    t.is((await posted).status, 403)
    t.is((await device.take('puback')).reasonCode, 0x87)
  },
)

test.serial(
  "when a wiped server rejoins, a request that it accepted is discarded if the cluster's ACLs deny its Response Topic",
  async (t) => {
    const fixture = new Fixture(t)
    await fixture.begin()
    await fixture.emptyFirst()
    const requester = await mqttAt(t, fixture.port('a'), 'replies')
    await requester.publish('ask/denied', 'x', { responseTopic: 'secret/a' })
    await requester.publish('ask/allowed', 'x', { responseTopic: 'replies' })
    await fixture.merge()
    await until(
      'the allowed request has entered',
      async () => (await fixture.history('b', 'ask/allowed')).length > 0,
    )
    t.deepEqual(await fixture.history('b', 'ask/#'), ['anonymous ask/allowed'])
  },
)
