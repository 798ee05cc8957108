/**
 * After a long absence, a server or a client may resend a message without knowing that it is already in the log. The
 * message must not be logged again, even if its session has expired meanwhile.
 */
import { nodePlatform } from '@jwp/simulator'
import { whyNotConverged, World, type ClientPlan, type WorldPlan } from '@jwp/simulator/world'
import test from 'ava'
import { entryKey, LogShadow, positionsByKey } from '#dist/world/checks/log-shadow.js'

const sessionLifetimeMs = 9_000

function client(
  name: string,
  program: 'library' | 'plain',
  server: string,
  publishEveryMs?: number,
): ClientPlan {
  return { name, program, servers: [server], startAtMs: 1_000, ackLevel: 'held', publishEveryMs }
}

const plan: WorldPlan = {
  seed: 1,
  servers: [
    { name: 's0', remote: undefined, startAtMs: 0, skewMs: 0 },
    { name: 's1', remote: 's0', startAtMs: 200, skewMs: 0, disk: true },
  ],
  // Log time advances only with new entries, so one subscriber also publishes.
  clients: [
    client('ann', 'library', 's1'),
    client('plain', 'plain', 's0'),
    client('resuming', 'library', 's0', 500),
  ],
  faults: [],
  network: { latencyMs: [150, 150], jitter: 0 },
  maxChildren: 8,
  codec: true,
  harmMs: Infinity,
  healWithinMs: 0,
}

const cases = [
  { n: 1, lifetimes: 0.7, gets: 'the log' },
  { n: 2, lifetimes: 0.7, gets: 'a snapshot' },
  { n: 1, lifetimes: 2, gets: 'the log' },
  { n: 2, lifetimes: 2, gets: 'the log' },
  { n: 1, lifetimes: 2, gets: 'a snapshot' },
  { n: 2, lifetimes: 2, gets: 'a snapshot' },
] as const

for (const { n, lifetimes, gets } of cases) {
  test(`message ${n} is logged once if its server returns after ${lifetimes} session lifetimes and gets ${gets}`, (t) => {
    const limits = { sessionLifetimeMs, ...(gets === 'a snapshot' ? { retentionMs: 1_500 } : {}) }
    const shadow = new LogShadow((promise, what) => t.fail(`${promise}: ${what}`))
    const world = new World({ ...plan, limits }, nodePlatform, [shadow])
    world.advance(5_000)
    const root = world.server('s0')!
    const ann = world.clients.find(({ host }) => host === 'ann')!
    const key = entryKey(ann.publisher!, n)
    const got = { plain: 0, resuming: 0, missed: 0 }
    world.observe({
      serverTells(_server, _client, told) {
        if (told.command === 'GAP') got.missed += told.missed
      },
      plainDelivered(_reader, text) {
        if (text === 'last words') got.plain++
      },
      clientDelivered({ host }, delivery) {
        if (host === 'resuming' && entryKey(delivery.publisher, delivery.n) === key) got.resuming++
      },
    })
    if (n === 2) ann.publish()
    world.advance(3_000)

    ann.publish('last words')
    t.true(world.advanceUntil(() => shadow.has(root, key), 2_000, 1))
    world.crashClient('ann')
    world.crash(world.server('s1')!)
    world.advance(lifetimes * sessionLifetimeMs)
    world.startAgain('s1')
    world.advance(5_000)
    world.heal()

    t.true(world.advanceUntil(() => whyNotConverged(world) === undefined, 10_000))
    t.is(positionsByKey(shadow.of(root)).get(key)?.length, 1)
    t.deepEqual(got, { plain: 1, resuming: 1, missed: 0 })
  })
}

const shortLog = { retentionMs: 1_500 }

for (const [title, limits, restarts] of [
  ['the log still has its expiry', {}, false],
  ['the servers have restarted', shortLog, true],
  ['later expiries have displaced its own', { ...shortLog, expiredPublishers: 1 }, false],
] as const)
  test(`an expired session continues its message sequence numbers when ${title}`, (t) => {
    const shadow = new LogShadow((promise, what) => t.fail(`${promise}: ${what}`))
    const world = new World(
      {
        ...plan,
        servers: plan.servers.map((server) => ({ ...server, disk: true })),
        clients: [
          client('ann', 'library', 's1'),
          client('bob', 'library', 's0'),
          client('cy', 'library', 's0', 500),
        ],
        network: { latencyMs: [5, 5], jitter: 0 },
        timing: { clientSilenceMs: 2_000 },
        limits: { sessionLifetimeMs: 3_000, ...limits },
      },
      nodePlatform,
      [shadow],
    )
    world.advance(2_000)
    const [ann, bob] = world.clients
    const publisher = ann!.publisher!
    const root = () => shadow.of(world.server('s0')!)
    for (const each of [ann, ann, bob]) each!.publish()
    world.advance(500)
    const heal = world.network.cut((from, to) => from === 'ann' || to === 'ann')
    t.true(world.advanceUntil(() => !root().numbers.has(publisher), 20_000))
    world.crashClient('bob')
    world.advance(8_000)
    for (const name of restarts ? ['s0', 's1'] : []) {
      world.crash(world.server(name)!)
      world.startAgain(name)
      world.advance(2_000)
    }
    heal()
    ann!.publish()

    t.true(world.advanceUntil(() => root().numbers.get(publisher) === 3, 30_000))
    t.deepEqual(
      root()
        .entries.filter((entry) => entry.publisher === publisher)
        .map(({ n }) => n),
      [1, 2, 3],
    )
  })
