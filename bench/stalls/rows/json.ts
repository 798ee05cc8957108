/** The commands of the JSON protocol. Each row includes a login. */
import type { Fields, JsonClient } from '../clients.js'
import { counts, phoneLogin, quietTopics, text } from '../fill.js'
import { secret, type Row, type Stage } from '../stage.js'

const row = (
  name: string,
  run: (client: JsonClient, stage: Stage) => Promise<unknown>,
  more: Partial<Row> = {},
): Row => ({ name, run: async (stage) => run(await stage.json(), stage), ...more })

const ask = (command: string, what: string, fields: Fields, answer: string): Row =>
  row(what === '' ? command : `${command}: ${what}`, (client) =>
    client.ask({ command, id: 1, ...fields }, answer),
  )

const subscribe = (what: string, filters: readonly string[], from?: Fields): Row =>
  ask('SUBSCRIBE', what, { filters, from }, 'REPLAYED')
const history = (what: string, filters: readonly string[], more: Fields = {}): Row =>
  ask('HISTORY', what, { filters, ...more }, 'HISTORY_END')
const many = (nameOf: (k: number) => string): string[] => Array.from({ length: 1_000 }, (_, k) => nameOf(k))

const loginRows: readonly Row[] = [
  {
    name: 'LOGIN: with presence',
    run: (stage) => stage.json({ username: 'backend', secret, features: ['presence', 'servers'] }),
  },
  {
    name: 'LOGIN: a device with a backlog',
    run: async (stage) => (await stage.json(phoneLogin(7))).receive(stage.scaled(counts.messages) / 2_000),
  },
  {
    name: 'LOGIN: resume from the start of the log',
    run: async (stage) => {
      const { session, publisher } = (await stage.json()).welcome
      const client = await stage.json({ resume: { session, publisher, lineage: [] }, subscribe: ['resumed'] })
      await client.publish(1, () => ({ topic: 'resumed', activity: {} }))
      await client.receive(1)
    },
  },
  {
    name: 'REGISTER, PASSWD',
    also: ['PASSWD'],
    run: async (stage) => {
      const account = { username: `registered-${stage.serial()}`, secret }
      await stage.open().ask({ command: 'REGISTER', ...account }, 'REGISTER_SUCCESS')
      const client = await stage.json(account)
      await client.ask({ command: 'PASSWD', secret, newSecret: `${secret}!` }, 'PASSWD_SUCCESS')
    },
  },
  ask('RENEW', 'refused without a provider', { username: 'backend', secret }, 'RENEW_FAILED'),
  ask('LOGOUT', '', {}, 'LOGOUT_SUCCESS'),
  ask('INVALID_MESSAGE', '', {}, 'LOGOUT_SUCCESS'),
  ask('AUTHENTICATE', '', {}, 'AUTHENTICATION_FAIL'),
  row(
    'PING, PONG',
    (client) => {
      client.send({ command: 'PONG' })
      return client.ask({ command: 'PING' }, 'PONG')
    },
    { also: ['PONG'] },
  ),
]

const publishRows: readonly Row[] = [
  row('ACTIVITY_MESSAGE: one', (client) =>
    client.publish(1, () => ({ topic: 'logs/1', activity: { text } })),
  ),
  row('ACTIVITY_MESSAGE: to all sessions', (client) =>
    client.publish(1, () => ({ topic: 'cmd/all', activity: { text } })),
  ),
  row(
    'ACTIVITY_MESSAGE: a burst of 50,000',
    (client, stage) =>
      client.publish(50_000, (k) => ({
        topic: `fleet/${k % stage.scaled(counts.devices)}/state`,
        activity: { text },
      })),
    { isDestructive: true },
  ),
  row('RAW_MESSAGE: a retained value of 750 kB', (client) =>
    client.publish(1, () => ({
      command: 'RAW_MESSAGE',
      topic: 'raw',
      retain: true,
      base64: 'AAEC'.repeat(250_000),
    })),
  ),
  ask('WITHDRAW', '', {}, 'ACTIVITY_ACK'),
]

const readRows: readonly Row[] = [
  subscribe('one retained value', ['config/7']),
  subscribe('all small retained values', ['config/#']),
  subscribe('all large retained values', ['firmware/#']),
  subscribe('a wildcard that matches nothing', ['+/none'], { time: 0 }),
  subscribe(
    '1,000 wildcards',
    many((k) => `+/${k}/none`),
    { last: 1 },
  ),
  ask(
    'SUBSCRIBE',
    '1,000 wildcards that pass all retained values',
    { filters: many((k) => `+/+/${k}`) },
    'SUBSCRIBED',
  ),
  subscribe('the last 10 of one topic', ['fleet/7/state'], { last: 10 }),
  subscribe(`replay ${quietTopics} quiet topics`, ['quiet/#'], { time: 0 }),
  subscribe("replay the fleet's topics", ['fleet/#'], { time: 0 }),
  {
    name: 'UNSUBSCRIBE: a durable filter',
    run: async (stage) => {
      const client = await stage.json({ username: 'backend', secret, device: 'reader' })
      await client.ask({ command: 'SUBSCRIBE', filters: ['fleet/#'], durable: true }, 'SUBSCRIBED')
      await client.ask({ command: 'UNSUBSCRIBE', filters: ['fleet/#'] }, 'UNSUBSCRIBED')
    },
  },
  {
    name: 'DELIVERED, RECEIVED',
    also: ['RECEIVED'],
    run: async (stage) => {
      const client = await stage.json({ ...phoneLogin(8), window: 1 })
      await client.receive(1)
      client.send({ command: 'DELIVERED', index: client.welcome['at'] })
      client.send({ command: 'RECEIVED', count: 1 })
      await client.receive(2)
    },
  },
  history('one topic', ['fleet/7/state']),
  history(`a wildcard over ${quietTopics} quiet topics`, ['quiet/#']),
  history("the oldest 1,000 of the fleet's topics", ['fleet/#'], { after: 0, limit: 1_000 }),
  history(
    '1,000 filters',
    many((k) => `fleet/${k}/#`),
  ),
  history('large values', ['firmware/#']),
  ask('READ_RETAINED', 'a large value', { topic: 'firmware/0' }, 'RETAINED_END'),
  ask('CHECK_RETAINED', '1,000 topics', { topics: many((k) => `config/${k}`) }, 'RETAINED_END'),
]

const consume = { command: 'CONSUME', id: 1, group: 'long-0', filter: 'jobs/0/#' }

const groupRows: readonly Row[] = [
  ask('CONSUME', 'a new group', { group: 'new', filter: 'fleet/#', transient: true }, 'CONSUMING'),
  row(
    'CONSUME: 1,000 jobs of a long backlog, and UNCONSUME',
    async (client) => {
      await client.ask({ ...consume, concurrency: 1_000 }, 'CONSUMING')
      await client.receive(1_000)
      await client.ask({ command: 'UNCONSUME', id: 1 }, 'UNCONSUMED')
    },
    { also: ['UNCONSUME'] },
  ),
  row(
    'SETTLE: a third of a backlog, as dead letters',
    async (client, stage) => {
      const concurrency = stage.scaled(10_000)
      const { first } = await client.ask({ ...consume, concurrency, maxAttempts: 1 }, 'JOBS')
      await client.receive(concurrency)
      const failed = Array.from({ length: concurrency }, (_, k) => (first as number) + k)
      client.send({ command: 'SETTLE', id: 1, failed })
      await client.ask({ command: 'UNCONSUME', id: 1 }, 'UNCONSUMED')
    },
    { isDestructive: true },
  ),
  row(
    'JOIN_ROOM, LEAVE_ROOM',
    async (client) => {
      await client.ask({ command: 'JOIN_ROOM', id: 1, topic: 'lobby' }, 'ROOM_UPDATED')
      await client.ask({ command: 'LEAVE_ROOM', id: 2, topic: 'lobby' }, 'ROOM_UPDATED')
    },
    { also: ['LEAVE_ROOM'] },
  ),
]

export const jsonRows: readonly Row[] = [...loginRows, ...publishRows, ...readRows, ...groupRows]
