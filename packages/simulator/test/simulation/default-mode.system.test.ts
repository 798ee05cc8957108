/** A cluster without a flag is strict, needs no disks, and on one machine heals without an operator. */
import test from 'ava'
import type { World } from '@jwp/simulator/world'
import {
  commitsWithin,
  inspect,
  isolate,
  shapeOf,
  six,
  star,
  startCluster,
} from '../support/default-cluster.js'

const kill = (world: World, ...names: string[]): void => names.forEach((name) => world.server(name)!.crash())
const membersOf = (world: World): string =>
  world
    .record!.members.map((id) => id.split('#')[0])
    .sort()
    .join(' ')
const firstTermOf = (world: World, name: string) => inspect(world, name).lineage[0]![0]
const modeOf = (world: World, name: string): string => {
  const { strict } = world.server(name)!.core.status()
  return strict === undefined ? 'available' : (strict.home ?? '--strict')
}
const available = { minInSync: undefined, recordHome: undefined } as never

test('without a flag, the tree keeps its shape, and its members are the root and its children', (t) => {
  const world = startCluster(six)
  world.advance(5_000)
  t.is(shapeOf(world), 'a b<a c<a d<b e<d f<d')
  t.is(membersOf(world), 'a b c')
})

for (const order of ['abcde', 'fedcb', 'badfc'])
  test(`without a clock, the cluster heals within half a second of each kill in the order ${order}`, (t) => {
    const world = startCluster(six)
    world.clock.crash()
    for (const name of order) {
      kill(world, name)
      t.true(commitsWithin(world, 500), `after ${name}: ${shapeOf(world)}`)
      world.advance(500)
    }
    t.deepEqual(world.shelf.takeoversMs, [])
  })

test('on one machine, the longest surviving log takes over from members that were all killed', (t) => {
  const world = startCluster(six)
  const term = firstTermOf(world, 'a')
  kill(world, 'a', 'b', 'c')
  t.true(commitsWithin(world, 500))
  t.is(shapeOf(world), 'd e<d f<d')
  t.is(firstTermOf(world, 'd'), term)
})

test('no server takes over from a member that is only paused, or that has a disk', (t) => {
  const paused = startCluster(six)
  kill(paused, 'a', 'b')
  paused.server('c')!.pause()
  t.false(commitsWithin(paused, 20_000, 'd'))
  paused.server('c')!.resume()
  t.true(commitsWithin(paused, 3_000))

  const stored = startCluster(six, {}, (name) => ({ disk: name === 'c' }))
  kill(stored, 'a', 'b', 'c')
  t.false(commitsWithin(stored, 20_000, 'd'))
  stored.startServer('c')
  t.true(commitsWithin(stored, 3_000))
})

test('a server that waits for a member says so if that has returned without its data', (t) => {
  const world = startCluster(six, {}, () => ({ disk: true }))
  kill(world, 'a', 'b', 'c')
  world.startServer('b', { losesDisk: true })
  world.advance(900)
  t.regex(world.server('d')!.core.status().strict!.trouble!, /b, which has returned without its data/)
})

test('across machines, the loss of all members takes a promotion', (t) => {
  const world = startCluster(six, { recordHome: 'clock' })
  world.advance(100)
  kill(world, 'a', 'b', 'c')
  t.false(commitsWithin(world, 800, 'd'))
  t.regex(world.server('d')!.core.status().strict!.trouble!, /jwp promote/)
  // The simulated operator acts every second.
  t.true(commitsWithin(world, 3_000))
})

for (const recordHome of ['file', 'clock'] as const) {
  test(`the first server restarts empty and joins its cluster, with the record's home ${recordHome}`, (t) => {
    const world = startCluster(star, { recordHome, seed: 4 })
    const term = firstTermOf(world, 'a')
    kill(world, 'a')
    const restarted = world.startServer('a')
    t.is(restarted.options.remote, undefined)
    const terms = new Set<string | undefined>()
    for (let ms = 0; ms < 2_000; ms++) {
      terms.add(inspect(world, 'a').lineage[0]?.[0])
      world.advance(1)
    }
    t.deepEqual([...terms], [undefined, term])
    t.true(commitsWithin(world, 500))
  })

  test(`a first server that has forgotten its cluster gives up its own, with the record's home ${recordHome}`, (t) => {
    const world = startCluster(star, { recordHome })
    const term = firstTermOf(world, 'a')
    kill(world, 'a')
    world.advance(1_000)
    world.startServer('a', { isAlone: true })
    t.is(inspect(world, 'a').role, 'root')
    world.advance(4_000)
    t.is(inspect(world, 'a').role, 'child')
    t.is(firstTermOf(world, 'a'), term)
  })

  test(`a first server that restarts empty waits for a paused member, with the record's home ${recordHome}`, (t) => {
    const world = startCluster({ a: undefined, b: 'a' }, { recordHome, seed: 4 })
    const term = firstTermOf(world, 'a')
    world.server('b')!.pause()
    kill(world, 'a')
    world.startServer('a')
    world.advance(60_000)
    t.deepEqual(inspect(world, 'a').lineage, [])
    t.regex(
      world.server('a')!.core.status().strict!.trouble!,
      /b:\d+ accepts connections and does not answer/,
    )
    world.server('b')!.resume()
    t.true(commitsWithin(world, 5_000))
    t.is(firstTermOf(world, 'a'), term)
  })

  test(`a member takes over although the emptied first server has a longer log, with the record's home ${recordHome}`, (t) => {
    const world = startCluster({ a: undefined, b: 'a' }, { recordHome }, (name) => ({ disk: name === 'b' }))
    const term = firstTermOf(world, 'a')
    const { commit } = inspect(world, 'b')
    kill(world, 'a', 'b')
    world.startServer('a', { isAlone: true })
    t.true(world.advanceUntil(() => inspect(world, 'a').commit > commit + 10, 60_000, 100))
    world.startServer('b')
    t.true(
      world.advanceUntil(() => firstTermOf(world, 'a') === term, 5_000, 10),
      shapeOf(world),
    )
    t.true(commitsWithin(world, 1_000))
  })

  test(`all servers restart empty and found a new cluster, with the record's home ${recordHome}`, (t) => {
    const world = startCluster(star, { recordHome, seed: 4 })
    kill(world, 'a', 'b', 'c')
    for (const name of 'cab') world.startServer(name)
    t.true(commitsWithin(world, 500))
    t.is(shapeOf(world), 'a b<a c<a')
  })

  test(`a lost record is created anew, with the record's home ${recordHome}`, (t) => {
    const world = startCluster(six, { recordHome })
    const { version } = world.record!
    world.shelf.clear()
    world.advance(6_000)
    t.true(world.record!.version > version)
    kill(world, world.record!.root.host)
    t.true(commitsWithin(world, 500))
  })

  test(`only one side of a partition commits, with the record's home ${recordHome}`, (t) => {
    const world = startCluster(star, { recordHome })
    const heal = isolate(world, 'a')
    t.true(commitsWithin(world, 3_000, 'b', 'c'))
    t.false(commitsWithin(world, 20_000, 'a'))
    heal()
    t.true(commitsWithin(world, 3_000))
  })
}

test('a lost record is not created anew while a member may have another root', (t) => {
  const world = startCluster(star, { recordHome: 'clock' })
  const heal = isolate(world, 'c')
  world.shelf.clear()
  t.false(commitsWithin(world, 20_000, 'b'))
  heal()
  t.true(commitsWithin(world, 5_000))
})

test('a single server on a network needs no clock, and a second waits for one and says so', (t) => {
  const world = startCluster({ a: undefined }, { recordHome: 'clock' })
  world.clock.crash()
  world.addServer({ name: 'b', remote: 'a', startAtMs: 0, skewMs: 0 })
  world.advance(30_000)
  t.is(shapeOf(world), 'a b~')
  t.true(commitsWithin(world, 500, 'a'))
  t.regex(world.server('a')!.core.status().strict!.trouble!, /cannot use the record at the clock/)
  world.clock.start()
  t.true(commitsWithin(world, 1_000))
  t.is(shapeOf(world), 'a b<a')
})

test('a server without a flag adopts the available mode, and keeps it with its disk', (t) => {
  const world = startCluster(star, available, (name) => ({
    disk: true,
    ...(name !== 'a' && { mode: 'no-flag' }),
  }))
  t.is(shapeOf(world), 'a b<a c<a')
  t.deepEqual([modeOf(world, 'b'), modeOf(world, 'c')], ['available', 'available'])
  kill(world, 'a', 'b', 'c')
  world.startServer('b')
  t.is(modeOf(world, 'b'), 'available')
})

test('the first server of an available cluster restarts empty without a flag, and adopts that mode', (t) => {
  const world = startCluster(star, available)
  const term = firstTermOf(world, 'a')
  kill(world, 'a')
  world.advance(1_000)
  world
    .addServer({ name: 'a', remote: undefined, startAtMs: 0, skewMs: 0, mode: 'no-flag', disk: true })
    .crash()
  world.startServer('a', { isAlone: true, losesDisk: true })
  t.is(modeOf(world, 'a'), 'clock')
  world.advance(4_000)
  t.is(modeOf(world, 'a'), 'available')
  t.is(firstTermOf(world, 'a'), term)
  kill(world, 'a')
  world.startServer('a')
  t.is(modeOf(world, 'a'), 'available')
})

test('a server without a flag adopts --strict if it has a disk, and otherwise stops with the remedy', (t) => {
  const world = startCluster(
    { ...star, d: 'a' },
    { minInSync: 2, recordHome: undefined as never },
    (name) => ({
      disk: name !== 'd',
      ...(name >= 'c' && { mode: 'no-flag' }),
    }),
  )
  t.is(shapeOf(world), 'a b<a c<a')
  t.is(modeOf(world, 'c'), '--strict')
  t.regex(world.servers.at(-1)!.endInfo, /requires --data/)
})
