/** What happens without a request: timers, failures, and servers that join. */
import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { pause } from '../../processes.js'
import { inParallel } from '../clients.js'
import { counts, deviceLogin, text } from '../fill.js'
import { secret, type Row, type Stage } from '../stage.js'

const crowd = 10_000
/** Longer than the grace periods of wills, room members and presence. */
const graceMs = 12_000

/** Connects a crowd to the root, and then ends the root or the connections. */
const crowdRows = (who: string, connect: (stage: Stage, k: number) => Promise<unknown>): Row[] =>
  Object.entries({
    'lose their server': (stage: Stage) => stage.servers.failOver(),
    // With --strict, it sends them away.
    'are at a server that is cut off': async ({ servers }: Stage) => {
      await servers.isolateRoot()
      await pause(graceMs)
      await servers.revive()
    },
    'disconnect at once': (stage: Stage) => Promise.resolve(stage.closeClients()),
  }).map(([what, end]) => ({
    name: `Crowd: ${who} ${what}`,
    isDestructive: true,
    needsAll: true,
    prepare: (stage) => inParallel(stage.scaled(crowd), (k) => connect(stage, k)),
    run: (stage) => end(stage).then(() => pause(graceMs)),
  }))

/** Removes files of the newest full segment of the root's history, and replays what was in it. */
const damageRow = (what: string, kinds: readonly string[]): Row => ({
  name: `Damage: ${what}`,
  isDestructive: true,
  run: async (stage) => {
    const { servers } = stage
    const folder = join(servers.dataOf(servers.rootPort), 'history')
    const index = readdirSync(folder)
      .sort()
      .findLast((name) => name.endsWith('.index'))!
    for (const kind of kinds) rmSync(join(folder, index.replace('index', kind)))
    const client = await stage.json()
    await client.ask({ command: 'SUBSCRIBE', filters: ['fleet/7/state'], from: { time: 0 } }, 'REPLAYED')
    await pause(5_000)
  },
})

export const clusterRows: readonly Row[] = [
  { name: 'Nothing, for a second', run: () => pause(1_000) },
  { name: 'Timers, for 65 s', run: () => pause(65_000) },
  { name: 'Server: the root fails', needsAll: true, run: ({ servers }) => servers.failOver() },
  { name: 'Server: an empty one joins', isDestructive: true, run: ({ servers }) => servers.join() },
  {
    name: 'Server: one restarts',
    needsAll: true,
    run: async ({ servers }) => {
      await servers.kill(servers.ports.find((port) => port !== servers.rootPort)!)
      await servers.revive()
    },
  },
  {
    name: 'Server: one returns after the log has moved on',
    isDestructive: true,
    needsAll: true,
    prepare: async (stage) => {
      const { servers } = stage
      await servers.kill(servers.ports.find((port) => port !== servers.rootPort)!)
      const activity = { text: text.repeat(1_000) }
      await (await stage.json()).publish(stage.scaled(3_000), () => ({ topic: 'bulk', activity }))
    },
    run: ({ servers }) => servers.revive(),
  },
  damageRow('a segment is lost', ['segment']),
  damageRow('an index is lost', ['index']),
  damageRow('a segment and its index are lost', ['segment', 'index']),
  {
    name: 'Expiry: as many retained values as devices, at once',
    isDestructive: true,
    run: async (stage) => {
      const client = await stage.json()
      await client.publish(stage.scaled(counts.devices), (k) => ({
        topic: `config/${k}`,
        retain: true,
        expirySeconds: 2,
        activity: { text },
      }))
      await pause(4_000)
    },
  },
  {
    name: 'Crowd: devices return after all these messages',
    isDestructive: true,
    run: (stage) =>
      inParallel(stage.scaled(counts.connected), async (k) => (await stage.mqtt(deviceLogin(k))).receive(1)),
  },
  ...Object.entries({
    devices: async (stage: Stage) => (await stage.mqtt()).subscribe(['news']),
    'JSON clients': (stage: Stage) => stage.json({ subscribe: ['news'] }),
  }).map(([who, subscribe]): Row => ({
    name: `Crowd: ${who} get one message`,
    needsAll: true,
    prepare: (stage) => inParallel(stage.scaled(crowd), () => subscribe(stage)),
    run: (stage) => stage.post('/messages', { topic: 'news', payload: text }),
  })),
  {
    name: 'Crowd: devices get 100 messages at QoS 0',
    needsAll: true,
    prepare: (stage) =>
      inParallel(stage.scaled(crowd), async () => (await stage.mqtt()).subscribe(['news'], 0)),
    run: async (stage) => (await stage.json()).publish(100, () => ({ topic: 'news', activity: { text } })),
  },
  {
    name: 'Crowd: users join one room',
    isDestructive: true,
    run: (stage) =>
      inParallel(stage.scaled(crowd / 10), async (k) => {
        const client = await stage.json({ username: `device-${k}`, secret })
        await client.ask({ command: 'JOIN_ROOM', id: 1, topic: 'hall' }, 'ROOM_UPDATED')
      }),
  },
  ...crowdRows('devices with wills', (stage, k) =>
    stage.mqtt({
      ...deviceLogin(k),
      properties: { sessionExpiryInterval: 2 },
      will: { topic: `status/${k}`, payload: Buffer.from('gone'), retain: true },
    }),
  ),
  ...crowdRows('users in rooms', async (stage, k) => {
    const client = await stage.json({ username: `device-${k}`, secret })
    await client.ask(
      { command: 'JOIN_ROOM', id: 1, topic: `room/${k % 100}`, graceMs: 2_000 },
      'ROOM_UPDATED',
    )
  }),
]
