/** The operator API. */
import { newestLevel } from '@jwp/protocol'
import { pause, until } from '../../processes.js'
import type { Fields } from '../clients.js'
import { accountsOf, dayMs, deviceLogin, text } from '../fill.js'
import { secret, type Row, type Stage } from '../stage.js'

export const get = (path: string): Row => ({ name: `GET ${path}`, run: (stage) => stage.get(path) })

const post = (path: string, what: string, body: Fields, more: Partial<Row> = {}): Row => ({
  name: `POST ${path}: ${what}`,
  run: (stage) => stage.post(path, body),
  ...more,
})

const destructive = { isDestructive: true }
const newNames = (stage: Stage): string[] => Array.from({ length: 1_000 }, () => `added-${stage.serial()}`)
const otherPort = ({ servers }: Stage): number => servers.running.find((port) => port !== servers.rootPort)!

const reads = [
  ...['', '?sort=lag', '?state=all&sort=lag', '?state=offline&search=device-7', '?topic=cmd/all'].map(
    (query) => `/clients${query}`,
  ),
  '/clients/show?id=archive',
  '/clients/show?id=device-7&protocol=mqtt',
  '/clients/why?id=archive&topic=logs/7',
  ...['', '?sort=bytes', '?filter=fleet/7/state', '/tree', '/tree?parent=fleet'].map(
    (rest) => `/topics${rest}`,
  ),
  ...['', '?filter=quiet/%23', '?filter=fleet/7/%23', '?filter=%2B/none', '?filter=firmware/%23'].map(
    (query) => `/messages${query}`,
  ),
  '/groups',
  ...['', '?offline', '?user=device-7', '?client=device-7'].map((query) => `/sessions${query}`),
  ...['', '?all', '?name=device-7'].map((query) => `/users${query}`),
  ...['/access', '/retention', '/usage', '/usage?user=tenant', '/log', '/log?admin', '/level'],
  ...['/drain', '/drain?lacking', '/servers?status', '/load?after=0', '/backup', '/server-events'],
]

const accountRows: readonly Row[] = [
  {
    name: 'POST /users: add, kick, passwd, ban, unban, delete',
    run: async (stage) => {
      const username = `added-${stage.serial()}`
      for (const does of ['add', 'kick', 'passwd', 'ban', 'unban', 'delete']) {
        if (does === 'kick') await stage.json({ username, secret })
        await stage.post('/users', { does, username, secret, isRandom: true })
      }
    },
  },
  post('/users', 'delete the owner of the groups', { does: 'delete', username: 'backend' }, destructive),
  {
    name: 'POST /users/batch: check and add 1,000',
    run: async (stage) => {
      const users = accountsOf(newNames(stage))
      for (const does of ['check', 'add']) await stage.post('/users/batch', { does, users })
    },
  },
  {
    name: 'POST /access: a rule for one user',
    run: async (stage) => {
      for (const verdict of ['deny', 'default'])
        await stage.post('/access', { who: 'user:device-7', may: 'subscribe', filter: 'logs/#', verdict })
    },
  },
  post(
    '/access',
    "deny all sessions' filters",
    { who: 'users', may: 'subscribe', filter: 'cmd/#', verdict: 'deny' },
    destructive,
  ),
]

const range = <Item>(length: number, itemAt: (k: number) => Item): Item[] =>
  Array.from({ length }, (_, k) => itemAt(k))

const setRule = (stage: Stage, verdict: string, filter: string, who = 'everyone'): Promise<Fields> =>
  stage.post('/access', { who, may: 'subscribe', filter, verdict })

/** Adds nearly as many rules as a cluster may have. */
async function denySites(stage: Stage): Promise<void> {
  for (let first = 0; first < stage.scaled(2_000); first += 50)
    await Promise.all(range(50, (k) => setRule(stage, 'deny', `site/${first + k}/+/secret`)))
}

/** Opens one MQTT session and 100 JSON connections, with a filter per site. */
async function subscribeToSites(stage: Stage): Promise<void> {
  const filters = range(stage.scaled(5_000), (k) => `site/${k}/#`)
  await (await stage.mqtt()).subscribe(filters)
  for (let k = 0; k < stage.scaled(100); k++)
    await (await stage.json()).ask({ command: 'SUBSCRIBE', filters: filters.slice(0, 1_000) }, 'SUBSCRIBED')
}

const aclRows: readonly Row[] = [
  { name: 'POST /access: 2,000 more rules in a row', run: denySites, ...destructive },
  {
    name: 'POST /access: 2,000 more rules, then 105,000 filters',
    prepare: denySites,
    run: subscribeToSites,
    needsAll: true,
    ...destructive,
  },
  {
    name: 'POST /access: deny 105,000 filters under 2,000 more rules',
    prepare: async (stage) => {
      await denySites(stage)
      await subscribeToSites(stage)
    },
    run: async (stage) => {
      const last = await stage.json()
      await last.ask({ command: 'SUBSCRIBE', filters: ['site/0/#'] }, 'SUBSCRIBED')
      await setRule(stage, 'deny', 'site/#', 'user:device-7')
      await setRule(stage, 'deny', 'none/#')
      await Promise.all([last.next('UNSUBSCRIBED'), setRule(stage, 'deny', 'site/#')])
    },
    needsAll: true,
    ...destructive,
  },
]

const policy = (what: string, filter: string, limits: Fields): Row =>
  post('/retention', what, { does: 'set', filter, ...limits }, destructive)

const storageRows: readonly Row[] = [
  policy("--bytes on the fleet's topics", 'fleet/#', { bytes: 8 * 1_048_576 }),
  policy('--bytes 1MiB on 300 quiet topics', 'quiet/#', { bytes: 1_048_576 }),
  policy("--messages 2 on the fleet's topics", 'fleet/#', { messages: 2 }),
  policy("--age 1s on the fleet's topics", 'fleet/#', { ageMs: 1_000 }),
  post('/retention', "remove the fleet's policy", { does: 'remove', filter: 'fleet/#' }, destructive),
  post('/retention', 'a policy without messages', { does: 'set', filter: 'none/#', ageMs: dayMs }),
  post('/purge', 'no messages', { filter: 'none/#' }),
  post('/purge', "the fleet's topics", { filter: 'fleet/#' }, destructive),
  post('/purge', 'everything', { filter: '#' }, destructive),
  post('/groups', 'retry', { does: 'retry', name: 'long-1' }),
  post('/groups', 'delete a long backlog', { does: 'delete', name: 'long-1' }, destructive),
  post('/sessions', 'delete all offline', { does: 'delete', offline: true }, destructive),
  post('/usage', 'clear retained', { does: 'clear', kind: 'retained', username: 'tenant' }, destructive),
  post('/usage', 'clear groups', { does: 'clear', kind: 'groups', username: 'backend' }, destructive),
  {
    name: 'POST /usage: clear the sessions and devices of one user',
    run: async (stage) => {
      const k = 100 + (stage.serial() % 100)
      await (await stage.mqtt(deviceLogin(k))).disconnect()
      for (const kind of ['sessions', 'devices'])
        await stage.post('/usage', { does: 'clear', kind, username: `device-${k}` })
    },
  },
]

const serverRows: readonly Row[] = [
  {
    name: 'POST /level: refused at the newest',
    run: (stage) => stage.post('/level', { level: newestLevel }, 409),
  },
  {
    name: 'POST /promote: refused in a working cluster',
    run: (stage) => stage.post('/promote', { acceptLoss: true }, 409),
  },
  {
    name: 'POST /drain: drain the root, and leave',
    needsAll: true,
    run: async (stage) => {
      const port = stage.servers.rootPort
      await stage.post('/drain', { wish: 'drain' })
      // A strict server refuses to leave until another has become root.
      const mayLeave = (): Promise<boolean> =>
        stage.post('/drain', { wish: 'leave' }).then(
          () => true,
          () => pause(100).then(() => false),
        )
      await until(mayLeave, 'the server may leave')
      await stage.servers.untilGone(port)
    },
  },
  {
    name: 'GET /servers/NAME/load',
    run: (stage) => stage.get(`/servers/127.0.0.1:${otherPort(stage)}/load`),
  },
  {
    name: 'GET /trace',
    run: (stage) =>
      Promise.all([
        stage.follow('/trace?activities', '\n'),
        stage.post('/messages', { topic: 'fleet/1/state', payload: text }),
      ]),
  },
  { name: 'GET /tree/events', run: (stage) => stage.follow('/tree/events', 'data: ', 2) },
  {
    name: 'POST /tree/code, /tree/pass, /tree/act',
    also: ['POST /tree/pass', 'POST /tree/act'],
    run: async (stage) => {
      await stage.post('/tree/pass', await stage.post('/tree/code', {}))
      await stage.post('/tree/act', {}, 404)
    },
  },
]

export const operatorRows: readonly Row[] = [
  ...reads.map(get),
  post('/messages', 'to one topic', { topic: 'fleet/1/state', payload: text }),
  {
    name: 'POST /clients/kick',
    run: async (stage) => {
      await stage.mqtt({ clientId: 'kicked' })
      await stage.post('/clients/kick', { id: 'kicked' })
    },
  },
  ...accountRows,
  ...aclRows,
  ...storageRows,
  ...serverRows,
]
