/** The wills of healthy devices that their server disconnects, in the first seconds of a new cluster. */
import { mqtt } from '@jwp/server/core'
import { nodePlatform } from '@jwp/simulator'
import { runPlan, type Fault, type WorldPlan } from '@jwp/simulator/world'
import test from 'ava'

type Device = Partial<NonNullable<WorldPlan['mqttClients']>[number]>

const atMs = 3_000
const willGraceMs = 4_000
const named = (name: string) => ({ part: 'named', name }) as const

const causes: Record<string, { readonly home: string; readonly faults: Fault[] } & Partial<WorldPlan>> = {
  'a drain': { home: 's2', faults: [{ kind: 'drain', atMs, target: named('s2') }] },
  'a drain, after which the server exits': {
    home: 's2',
    faults: [
      { kind: 'drain', atMs, target: named('s2') },
      { kind: 'leave', atMs: atMs + 1_000, target: named('s2') },
    ],
  },
  "the root's shutdown": { home: 's0', faults: [{ kind: 'leave', atMs, target: named('s0') }] },
  'a stalled disk': { home: 's2', faults: [{ kind: 'disk-hang', atMs, forMs: 5_000, target: named('s2') }] },
  'a partition in strict mode': {
    home: 's2',
    faults: [
      { kind: 'partition', atMs, forMs: 5_000, side: ['s2'], against: ['s0', 's1'], direction: 'both' },
    ],
    minInSync: 2,
  },
}

const kinds: Record<string, Device> = {
  clean4: { version: 4, isClean: true },
  clean5: { version: 5, isClean: true },
  persistent4: { version: 4 },
  persistent5: { version: 5 },
  delayed5: { version: 5, willDelaySeconds: 1 },
}

/** @returns the wills that a subscriber gets, and the time from the first disconnection to the first will */
function run(cause: string, devices: Record<string, Device>, { returns }: { readonly returns: boolean }) {
  const { home, ...more } = causes[cause]!
  const client = { startAtMs: 1_500, version: 5, subscriptions: [], deliversOn: 'publish' } as const
  const mqttClients = Object.entries(devices).map(([name, device]) => ({
    ...client,
    name,
    willDelaySeconds: 0,
    ...device,
    servers: [home],
  }))
  const plan: WorldPlan = {
    seed: 1,
    servers: [0, 1, 2].map((k) => ({
      name: `s${k}`,
      remote: k === 0 ? undefined : 's0',
      startAtMs: 200 * k,
      skewMs: 0,
      disk: true,
    })),
    clients: [],
    mqttClients: [
      { ...client, name: 'reader', servers: ['s1'], subscriptions: [{ filter: 'wills/#', qos: 2 }] },
      // A disk is found to hang only if there is something to write.
      { ...client, name: 'writer', servers: ['s1'], publishes: { topic: 'data/a', everyMs: 300, qos: [1] } },
      ...mqttClients,
    ],
    maxChildren: 8,
    codec: false,
    network: { latencyMs: [1, 2], jitter: 0 },
    timing: { lostForMs: 3_600_000, willGraceMs },
    limits: { backlogMs: 3_600_000 },
    harmMs: 9_000,
    healWithinMs: 30_000,
    ...more,
  }
  const sentAwayMs: number[] = []
  const wills: string[] = []
  let firstWillMs = Infinity
  const { violations } = runPlan(plan, nodePlatform, (world) => ({
    mqttReceives: (device, packet) => {
      if (packet.type === 'publish') {
        wills.push(nodePlatform.decodeUtf8(packet.payload))
        firstWillMs = Math.min(firstWillMs, world.elapsedMs)
      }
      if (packet.type !== 'disconnect' || packet.reason !== mqtt.reasons.shuttingDown) return
      sentAwayMs.push(world.elapsedMs)
      mqttClients.find(({ name }) => name === device.plan.name)!.servers[0] = 's1'
      device.isAlive = returns
    },
  }))
  const waitMs = firstWillMs - sentAwayMs[0]!
  return { violations, sentAway: sentAwayMs.length, wills: wills.sort(), waitMs }
}

for (const cause of Object.keys(causes)) {
  test(`devices that return after ${cause} get no will`, (t) => {
    const { violations, sentAway, wills } = run(cause, kinds, { returns: true })
    t.deepEqual({ violations, sentAway, wills }, { violations: [], sentAway: 5, wills: [] })
  })

  test(`devices that do not return after ${cause} get one will each, after the grace period`, (t) => {
    const { violations, wills, waitMs } = run(cause, kinds, { returns: false })
    const expected = Object.keys(kinds).map((name) => `will of ${name}#1`)
    t.deepEqual({ violations, wills }, { violations: [], wills: expected.sort() })
    t.true(waitMs >= willGraceMs - 50, String(waitMs))
  })
}

const renamed = { isClean: true, changesId: true }

test('a drained device that returns under a new client id is recognised by its will, also on a shared topic', (t) => {
  const devices = {
    own: { ...renamed, willText: 'offline' },
    one: { ...renamed, willText: 'one is offline', willTopic: 'wills/fleet' },
    two: { ...renamed, willText: 'two is offline', willTopic: 'wills/fleet' },
  }
  const { violations, sentAway, wills } = run('a drain', devices, { returns: true })
  t.deepEqual({ violations, sentAway, wills }, { violations: [], sentAway: 3, wills: [] })
})

test('if a drained device returns under a new client id and with another will, its old will comes at once', (t) => {
  const { violations, wills, waitMs } = run('a drain', { device: renamed }, { returns: true })
  t.deepEqual({ violations, wills }, { violations: [], wills: ['will of device#1'] })
  t.true(waitMs < 1_000, String(waitMs))
})
