/** Both sides of a partition change policies and retained messages, and stay apart for longer than the log is kept. */
import type { PolicyLimits } from '@jwp/protocol'
import { nodePlatform } from '@jwp/simulator'
import { World } from '@jwp/simulator/world'
import test from 'ava'
import { longPartitionPlan } from '../support/long-partition-plan.js'

test("after a partition heals, all servers have both sides' retention policies, and the longer of two conflicting ones wins", (t) => {
  const world = new World(longPartitionPlan, nodePlatform, [])
  const set = (server: number, filter: string, limits?: PolicyLimits): void => {
    const change = limits === undefined ? ({ does: 'remove' } as const) : ({ does: 'set', limits } as const)
    world
      .alive()
      [server]!.receive({ type: 'change-retention', request: 0, change: { ...change, filter, by: '' } })
  }
  world.advance(2_000)
  for (const half of [0, 2]) set(half, `removed/${half}`, { messages: 1 })
  world.advance(7_000)
  for (const half of [0, 2]) {
    set(half, `removed/${half}`)
    set(half, `contested/${half}`, { messages: 9 })
    set(2 - half, `contested/${half}`, { messages: 3 })
  }
  world.advance(30_000)
  for (const { core } of world.alive())
    t.deepEqual(
      core
        .inspect()
        .retention()
        .policies.map(({ filter, messages }) => `${filter} ${messages}`),
      ['contested/0 9', 'contested/2 9'],
    )
})

for (const [keeping, expiring] of [
  [0, 2],
  [2, 0],
] as const)
  test(`messages that server s${expiring} expires during a partition stay readable if a policy on s${keeping} keeps them`, (t) => {
    const publisher = {
      name: 'team',
      program: 'library',
      servers: [`s${keeping}`],
      startAtMs: 4_000,
      ackLevel: 'logged',
      publishEveryMs: 200,
      topics: { subscribe: [], publishTo: ['team/red'], changes: [] },
    } as const
    const flood = {
      ...publisher,
      name: 'flood',
      servers: ['s0'],
      publishEveryMs: 50,
      topics: { ...publisher.topics, publishTo: ['flood'] },
    }
    const world = new World(
      {
        ...longPartitionPlan,
        clients: [publisher, flood],
        faults: [
          {
            kind: 'partition',
            atMs: 3_000,
            forMs: 14_000,
            side: ['s2', 's3', ...(keeping === 2 ? ['team'] : [])],
            direction: 'both',
          },
        ],
        limits: { retentionMs: 1_500 },
        readsHistory: true,
      },
      nodePlatform,
      [],
    )
    const keep = (server: number, filter: string): void =>
      world.server(`s${server}`)!.receive({
        type: 'change-retention',
        request: 0,
        change: { does: 'set', filter, limits: { ageMs: 600_000 }, by: '' },
      })
    const reader = world.historyReader!
    reader.stop()
    world.advance(8_000)
    keep(keeping, 'team/red')
    world.advance(8_000)
    keep(expiring, 'team/#')
    world.advance(15_000)
    reader.readEverywhere()
    world.advance(1_000)
    const walks = reader.walks.filter(({ at, filter }) => at !== undefined && filter === 'team/red')
    // Message 30 was published at about 10 s, during the partition. It must be readable at all four servers.
    t.deepEqual(
      walks.map(({ pages }) => pages.some(({ messages }) => messages.some(({ n }) => n === 30))),
      [true, true, true, true],
    )
  })

for (const disk of [false, true])
  test(`after a partition heals, a count limit counts each message once on servers ${disk ? 'with' : 'without'} a disk`, (t) => {
    const team = {
      name: 'team',
      program: 'library',
      servers: ['s2'],
      startAtMs: 3_500,
      ackLevel: 'logged',
      publishEveryMs: 100,
      topics: { subscribe: [], publishTo: ['team/red'], changes: [] },
    } as const
    const flood = {
      ...team,
      name: 'flood',
      servers: ['s0'],
      publishEveryMs: 50,
      topics: { ...team.topics, publishTo: ['flood'] },
    }
    const world = new World(
      {
        ...longPartitionPlan,
        servers: longPartitionPlan.servers.map((server) => ({ ...server, disk })),
        clients: [team, flood],
        faults: [
          { kind: 'partition', atMs: 3_000, forMs: 14_000, side: ['s2', 's3', 'team'], direction: 'both' },
        ],
        limits: { retentionMs: 1_500 },
        readsHistory: true,
      },
      nodePlatform,
      [],
    )
    const reader = world.historyReader!
    const keep = (messages: number): void =>
      world.server('s0')!.receive({
        type: 'change-retention',
        request: 0,
        change: { does: 'set', filter: 'team/red', limits: { messages }, by: '' },
      })
    const readEverywhere = (): number[][] => {
      const before = reader.walks.length
      reader.readEverywhere()
      world.advance(1_000)
      return reader.walks
        .slice(before)
        .filter(({ at, filter }) => at !== undefined && filter === 'team/red')
        .map(({ pages }) =>
          pages.flatMap(({ messages }) => messages.map(({ n }) => n!)).sort((a, b) => a - b),
        )
    }
    reader.stop()
    world.advance(2_500)
    keep(50)
    world.advance(14_400)
    const [publisher] = world.topicClients
    publisher!.stopPublishing()
    world.advance(15_000)
    const newest = Array.from({ length: 50 }, (_, k) => publisher!.published - 49 + k)
    t.deepEqual(readEverywhere(), [newest, newest, newest, newest])
    keep(1_000)
    world.advance(2_000)
    t.deepEqual(readEverywhere(), [newest, newest, newest, newest], 'also once the limit is raised')
  })
