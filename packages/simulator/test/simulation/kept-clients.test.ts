/** A strict server that cannot commit sends its clients away only if that can help them. */
import test from 'ava'
import type { World } from '@jwp/simulator/world'
import { commitsWithin, inspect, isolate, star, startCluster } from '../support/default-cluster.js'

const production = (): World =>
  startCluster(star, { minInSync: 2, recordHome: undefined as never }, () => ({ disk: true }))
const turnsOffWithin = (world: World, name: string, withinMs: number): boolean =>
  world.advanceUntil(() => inspect(world, name).service === 'off', withinMs, 10)

for (const stallMs of [2_000, 60_000])
  test(`a member keeps its clients when the root is killed while another server stalls for ${stallMs} ms`, (t) => {
    const world = production()
    world.server('c')!.pause()
    world.server('a')!.crash()
    t.false(turnsOffWithin(world, 'b', stallMs))
    world.server('c')!.resume()
    t.false(turnsOffWithin(world, 'c', 3_000))
    t.true(commitsWithin(world, 500))
  })

test('a server keeps its clients while its peers and the clock are slow, but not for ever', (t) => {
  const world = production()
  world.clock.pause()
  for (const name of 'ac') world.server(name)!.pause()
  t.false(turnsOffWithin(world, 'b', 25_000))
  t.true(turnsOffWithin(world, 'b', 10_000))
})

for (const [name, side] of [
  ['b', ['b']],
  ['a', ['a']],
  ['b', ['b', 'clock']],
] as const)
  test(`the server ${name} frees its clients within 2 s when ${side.join(' and ')} is cut off`, (t) => {
    const world = production()
    isolate(world, ...side)
    // With the clock on its side, it is still a member, and nobody commits.
    t.is(turnsOffWithin(world, name, side.length === 1 ? 2_000 : 20_000), side.length === 1)
  })

test('a server that the others have replaced frees its clients, although it reaches the clock', (t) => {
  const world = production()
  world.network.cut(
    (from, to) => [from, to].includes('b') && [from, to].some((host) => host === 'a' || host === 'c'),
  )
  t.true(turnsOffWithin(world, 'b', 2_000))
})

test('without --strict, the plain clients of a server that is cut off stay, and their messages arrive afterwards', (t) => {
  const world = startCluster(star, { recordHome: 'clock' })
  const client = world.clients.find(({ host }) => host === 'at-c')!
  const heard: string[] = []
  world.observe({
    plainDelivered: ({ host }, text) =>
      void (host === 'at-a' && text.startsWith('at-c/') && heard.push(text)),
  })
  const heal = isolate(world, 'c')
  t.true(turnsOffWithin(world, 'c', 2_000))
  world.advance(20_000)
  t.not(client.endpoint, undefined)
  heal()
  world.advance(3_000)
  const numbers = heard.map((text) => Number(/^at-c\/1 says (\d+)$/.exec(text)?.[1]))
  t.true(numbers.length > 80)
  t.deepEqual(
    numbers,
    numbers.map((_, k) => numbers[0]! + k),
  )
})
