/**
 * A limit that docs/reference/guarantees.md states: a server returns with a message in its queue that was logged
 * without its knowledge. If the session is forgotten by then, nothing tells that message from one that never arrived.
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
  // The log's own time goes on only with entries, so one of the readers talks.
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

/** `plain`: how often a plain client gets it. `missed`: what a `skip` tells readers; it ends plain connections. */
const cases = [
  { n: 1, lifetimes: 0.7, gets: 'the log', places: 1, plain: 1, missed: 0 },
  { n: 2, lifetimes: 0.7, gets: 'a snapshot', places: 1, plain: 1, missed: 0 },
  { n: 1, lifetimes: 2, gets: 'the log', places: 2, plain: 2, missed: 0 },
  { n: 2, lifetimes: 2, gets: 'the log', places: 1, plain: 1, missed: 2 },
  { n: 1, lifetimes: 2, gets: 'a snapshot', places: 2, plain: 2, missed: 0 },
  { n: 2, lifetimes: 2, gets: 'a snapshot', places: 2, plain: 1, missed: 1 },
] as const

for (const { n, lifetimes, gets, places, plain, missed } of cases) {
  const often = places === 1 ? 'once' : 'twice'
  test(`message ${n} is logged ${often} if its server returns after ${lifetimes} lifetimes and gets ${gets}`, (t) => {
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
    t.is(positionsByKey(shadow.of(root)).get(key)?.length, places)
    t.deepEqual(got, { plain, resuming: 1, missed })
  })
}
