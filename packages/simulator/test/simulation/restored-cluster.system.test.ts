/** A cluster restored from a backup runs beside the original, which has continued. */
import test from 'ava'
import { nodePlatform } from '@jwp/simulator'
import { World, type Observer, type WorldPlan } from '@jwp/simulator/world'
import { restoredState, type BackupMessage, type StoredState } from '@jwp/server/core'

const plan: WorldPlan = {
  seed: 1,
  servers: ['s0', 's1', 's2'].map((name, i) => ({
    name,
    remote: i === 0 ? undefined : 's0',
    startAtMs: i * 200,
    skewMs: 0,
    disk: true,
  })),
  clients: [
    {
      name: 'c0',
      program: 'library',
      servers: ['s1', 's2'],
      startAtMs: 1_000,
      ackLevel: 'logged',
      publishEveryMs: 100,
    },
  ],
  faults: [],
  network: { latencyMs: [5, 10], jitter: 0.2 },
  maxChildren: 8,
  codec: true,
  harmMs: 0,
  healWithinMs: 0,
}

/** Records the join requests and probes between the two clusters. */
class Questions implements Observer {
  readonly between: string[] = []

  serverSends(...[server, link, { type }]: Parameters<NonNullable<Observer['serverSends']>>): void {
    const isNew = (host: string): boolean => host.startsWith('r')
    const isQuestion = type === 'AUTHENTICATE' || type === 'PROBE'
    if (isQuestion && isNew(server.host) !== isNew(server.peerOf(link)))
      this.between.push(`${server.host} ${type}`)
  }
}

async function stateFrom(backup: Iterable<BackupMessage>): Promise<StoredState> {
  const messages = async function* (): AsyncGenerator<BackupMessage> {
    await Promise.resolve()
    yield* backup
  }
  return restoredState(messages(), { platform: nodePlatform, made: 'yesterday', unique: 'x' })
}

const rootsOf = (world: World): string[] =>
  world
    .alive()
    .filter(({ core }) => core.inspect().role === 'root')
    .map(({ host }) => host)

test('a restored cluster and its original stay separate although they know each other, and new servers can join either', async (t) => {
  const questions = new Questions()
  const world = new World(plan, nodePlatform, [questions])
  world.advance(3_000)
  const backup = world.server('s1')!.core.backup()
  const { applied } = world.server('s1')!.core.inspect()
  world.advance(1_000)
  const state = await stateFrom(backup)
  t.is(state.commit, applied + 1, 'the backup is of the moment in which it was asked for')
  world.addRestored({ name: 'r0', remote: undefined, startAtMs: 0, skewMs: 0, contacts: ['s0', 's1'] }, state)
  world.advance(5_000)
  t.deepEqual(rootsOf(world), ['s0', 'r0'])
  world.addServer({ name: 'r1', remote: 'r0', startAtMs: 0, skewMs: 0 })
  const before = questions.between.length
  world.advance(60_000)
  t.deepEqual(rootsOf(world), ['s0', 'r0'])
  t.is(world.server('r1')!.core.inspect().lastIndex, world.server('r0')!.core.inspect().lastIndex)
  t.true(questions.between.length - before < 40, questions.between.slice(before).join())
  t.true(world.server('s0')!.core.inspect().lastIndex > applied + 500, 'the old one has gone on')
})

test('a server of the original cluster that is told to join the restored one exits with the reason', async (t) => {
  const world = new World(plan, nodePlatform, [])
  world.advance(3_000)
  const state = await stateFrom(world.server('s0')!.core.backup())
  world.addRestored({ name: 'r0', remote: undefined, startAtMs: 0, skewMs: 0 }, state)
  world.advance(2_000)
  world.crash(world.server('s2')!)
  const member = world.startServer('s2', { remote: 'r0' })
  world.advance(2_000)
  t.regex(member.endInfo, /^stopped \(4\): cannot join r0:\d+: one cluster was restored/)
})

test('a server that has been down since before the backup can join the restored cluster', async (t) => {
  const world = new World(plan, nodePlatform, [])
  world.advance(2_000)
  world.crash(world.server('s2')!)
  world.advance(1_000)
  const state = await stateFrom(world.server('s0')!.core.backup())
  for (const server of world.alive()) world.crash(server)
  world.addRestored({ name: 'r0', remote: undefined, startAtMs: 0, skewMs: 0 }, state)
  world.advance(2_000)
  const member = world.startServer('s2', { remote: 'r0' })
  world.advance(3_000)
  t.is(member.core.inspect().role, 'child')
  t.is(member.core.inspect().lastIndex, world.server('r0')!.core.inspect().lastIndex)
})
