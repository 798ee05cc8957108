/** Small clusters with the default timers, for tests that script their own faults. */
import { defaultTiming } from '@jwp/server/core'
import { nodePlatform } from '@jwp/simulator'
import { World, type WorldPlan } from '@jwp/simulator/world'

/** Each server's parent. */
export const star = { a: undefined, b: 'a', c: 'a' }
export const six = { ...star, d: 'b', e: 'd', f: 'd' }

/** Every server has a plain client, `at-a` and so on. Without `more`, the servers have no flag and share a machine. */
export function startCluster(
  parents: Record<string, string | undefined>,
  more: Partial<WorldPlan> = {},
  server: (name: string) => Partial<WorldPlan['servers'][number]> = () => ({}),
): World {
  const names = Object.keys(parents)
  const plan: WorldPlan = {
    seed: 1,
    servers: names.map((name, k) => ({
      name,
      remote: parents[name],
      startAtMs: 100 * k,
      skewMs: 0,
      ...server(name),
    })),
    clients: names.map((name) => ({
      name: `at-${name}`,
      program: 'plain',
      ackLevel: 'logged',
      publishEveryMs: 200,
      servers: [name],
      startAtMs: 1_000,
    })),
    faults: [],
    network: { latencyMs: [0.2, 1], jitter: 0.2 },
    timing: defaultTiming,
    minInSync: 1,
    recordHome: 'file',
    maxChildren: 8,
    codec: true,
    harmMs: 0,
    healWithinMs: 0,
    ...more,
  }
  const world = new World(plan, nodePlatform, [])
  world.advance(2_000)
  return world
}

export const inspect = (world: World, name: string) => world.server(name)!.core.inspect()

/** `a` is a root, `b<a` its child, and `c~` an orphan. */
export const shapeOf = (world: World): string =>
  world
    .alive()
    .map(({ host, core }) => {
      const { role, parent } = core.inspect()
      return host + (role === 'root' ? '' : role === 'orphan' ? '~' : `<${parent!.split('#')[0]}`)
    })
    .sort()
    .join(' ')

/** Whether all these servers commit something new within that time. By default, all that are running must. */
export function commitsWithin(world: World, withinMs: number, ...names: string[]): boolean {
  const servers = world
    .alive()
    .filter(({ host, state }) => (names.length > 0 ? names.includes(host) : state === 'running'))
  const before = servers.map(({ core }) => core.inspect().lineage.at(-1))
  const hasCommitted = ({ core }: (typeof servers)[number], k: number): boolean => {
    const { commit, service, lineage } = core.inspect()
    const [term, lastIndex = 0] = before[k] ?? []
    const firstNew = lineage.at(-1)?.[0] === term ? lastIndex + 1 : (lineage.at(-2)?.[1] ?? 0) + 1
    return service === 'on' && commit >= firstNew
  }
  return world.advanceUntil(() => servers.every(hasCommitted), withinMs, 10)
}

/** Cuts these hosts off from all others. @returns a function that heals the partition */
export const isolate = (world: World, ...side: string[]): (() => void) =>
  world.network.cut(
    (from, to) =>
      !from.startsWith('at-') && !to.startsWith('at-') && side.includes(from) !== side.includes(to),
  )
