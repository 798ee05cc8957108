/** The playground's interactive simulation. */
import test from 'ava'
import * as fc from 'fast-check'
import { nodePlatform } from '@jwp/simulator'
import { PlayWorld, type Act, type Deed, type Picture, type SceneMode } from '@jwp/simulator/play'

type Done = readonly [atMs: number, does: Deed, ...to: string[]]

const acts = (...done: readonly Done[]): Act[] => done.map(([atMs, does, ...to]) => ({ atMs, does, to }))

function worldWith(done: readonly Done[], mode?: SceneMode, seed = 1): PlayWorld {
  return new PlayWorld({ seed, servers: 7, messagesPerSecond: 20, mode, acts: acts(...done) }, nodePlatform)
}

const shapeOf = ({ servers }: Picture): string =>
  servers.map(({ name, state, parent }) => `${name}:${state === 'child' ? parent : state}`).join(' ')
const lampsOf = ({ lamps }: Picture): string[] =>
  [lamps.lost, lamps.twice, lamps.order, lamps.root].map(({ state }) => state)

/** Advances the simulation to `untilMs`, and takes a picture every 50 ms. */
function watch(world: PlayWorld, untilMs: number): Picture[] {
  const pictures: Picture[] = []
  for (let atMs = world.atMs; atMs <= untilMs; atMs += 50) {
    world.advanceTo(atMs)
    pictures.push(world.takePicture())
  }
  return pictures
}

test('the playground starts with a complete tree and all clients logged in', (t) => {
  const picture = worldWith([]).takePicture()
  t.is(picture.atMs, 0)
  t.is(shapeOf(picture), 'a:root b:a c:a d:b e:b f:c g:c')
  t.true(picture.clients.every(({ isLoggedIn }) => isLoggedIn))
})

test('in the playground, a killed root is replaced and all guarantees hold', (t) => {
  const pictures = watch(worldWith([[500, 'kill', 'a']]), 4_000)
  t.is(shapeOf(pictures.at(-1)!), 'a:dead b:c c:root d:b e:b f:c g:c')
  t.true(pictures.every((picture) => !lampsOf(picture).includes('broken')))
  t.deepEqual(lampsOf(pictures.at(-1)!), ['kept', 'kept', 'kept', 'kept'])
  t.true(pictures.at(-1)!.published > 60)
})

const longPartition: readonly Done[] = [
  [500, 'part', 'b'],
  [4_500, 'heal'],
]

test('in the playground, a long partition leaves one root and one order', (t) => {
  const pictures = watch(worldWith(longPartition), 7_000)
  t.true(pictures.every((picture) => lampsOf(picture).every((state) => state === 'kept')))
  t.is(shapeOf(pictures.at(-1)!), 'a:root b:a c:a d:b e:b f:c g:c')
})

test('in the playground, no operator promotes a server when all members are lost', (t) => {
  const lost = ['a', 'b', 'c'].flatMap((name): Done[] => [
    [500, 'kill', name],
    [500, 'replace', name],
  ])
  const world = worldWith(lost)
  world.advanceTo(8_000)
  const { servers, lamps } = world.takePicture()
  t.false(servers.some(({ state }) => state === 'root'))
  t.regex(lamps.root.why, /^only a member may become root/)
})

test("in the playground's available mode, a long partition shows two roots and two orders without reporting a violation", (t) => {
  const pictures = watch(worldWith(longPartition, 'available'), 12_000)
  t.true(
    pictures.some((picture) => lampsOf(picture)[3] === 'open'),
    'two roots',
  )
  t.true(
    pictures.some((picture) => lampsOf(picture)[2] === 'open'),
    'two orders',
  )
  t.true(pictures.every((picture) => !lampsOf(picture).includes('broken')))
  t.deepEqual(lampsOf(pictures.at(-1)!), ['kept', 'kept', 'kept', 'kept'])
})

test('a playground run does not depend on its step size, or on when its actions were scheduled', (t) => {
  const done: Done[] = [
    [400, 'kill', 'b'],
    [400, 'move', 'eve'],
    [900, 'traffic', '50'],
    [1_500, 'start', 'b'],
  ]
  const planned = worldWith(done)
  planned.advanceTo(3_000)
  const asked = worldWith([])
  for (const act of acts(...done)) {
    while (asked.atMs < act.atMs) asked.advanceTo(Math.min(act.atMs, asked.atMs + 7))
    asked.plan(act)
  }
  asked.advanceTo(3_000)
  const one = planned.takePicture()
  const other = asked.takePicture()
  t.deepEqual({ ...one, flights: [] }, { ...other, flights: [] })
  t.deepEqual(planned.lookCloser('c'), asked.lookCloser('c'))
})

test('no sequence of playground actions violates a guarantee', async (t) => {
  const servers = fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f', 'g')
  const people = fc.constantFrom('ann', 'bob', 'cleo', 'dan', 'eve')
  const one = (does: Deed, name: fc.Arbitrary<string>) => name.map((to): [Deed, string[]] => [does, [to]])
  const deed = fc.oneof(
    ...(['kill', 'start', 'pause', 'wake', 'part'] as const).map((does) => one(does, servers)),
    ...(['publish', 'ignore', 'read', 'move'] as const).map((does) => one(does, people)),
    fc.constantFrom<[Deed, string[]]>(['heal', []], ['blackout', []], ['power', []]),
    fc
      .tuple(fc.constantFrom<Deed[]>('cut', 'mute', 'slow', 'mend'), servers, servers)
      .map(([does, from, to]): [Deed, string[]] => [does, [from, to]]),
  )
  const plans = fc.array(fc.tuple(fc.integer({ min: 0, max: 4_000 }), deed), { maxLength: 8 })
  const modes = fc.constantFrom(undefined, 'available' as const)
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 1_000 }), modes, plans, (seed, mode, drawn) => {
      const done = drawn.map(([atMs, [does, to]]): Done => [atMs, does, ...to]).sort(([a], [b]) => a - b)
      const broken = watch(worldWith(done, mode, seed), 9_000).find((picture) =>
        lampsOf(picture).includes('broken'),
      )
      t.is(broken && JSON.stringify([broken.atMs, broken.lamps]), undefined)
    }),
    { numRuns: 25 },
  )
})
