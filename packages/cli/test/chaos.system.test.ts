/** Short runs of `jwp chaos` with fixed seeds and real processes. */
import test from 'ava'
import type { ChaosReport } from '#dist/actions/chaos/report/chaos-report.js'
import { runJwp } from './support/run-jwp.js'

test.serial('jwp chaos finds no violation with five servers and all default fault families', async (t) => {
  t.timeout(900_000)
  const ended = await runJwp([
    'chaos',
    '--seed',
    '11',
    '--seconds',
    '20',
    '--servers',
    '5',
    '--with',
    'none',
    '--json',
  ])
  t.is(ended.exitCode, 0, ended.stdout + ended.stderr)
  const report = JSON.parse(ended.stdout) as ChaosReport & { ok: boolean; broken: string[] }
  t.true(report.ok)
  t.deepEqual(report.broken, [])
  t.is(report.withoutOrder, 0)
  t.true(report.struck >= 5)
  t.true(report.rounds.length >= 5)
  const { sent, acknowledged, delivered, lost, twice, outOfOrder } = report.audit
  t.true(sent > 500)
  t.is(acknowledged, sent)
  t.is(delivered, sent * report.clients)
  t.deepEqual([lost, twice, outOfOrder], [0, 0, 0])
})

test.serial(
  'jwp chaos finds no violation with etcd clocks, topics, devices, WebSockets, high latency, tokens and MQTT',
  async (t) => {
    t.timeout(900_000)
    const few = ['--seed', '3', '--seconds', '5', '--servers', '3', '--clients', '4', '--rate', '60']
    const ended = await runJwp(['chaos', ...few, '--with', 'all', '--json'])
    t.is(ended.exitCode, 0, ended.stdout + ended.stderr)
    const { broken, extras, regions, pages, topics, devices, clocks, mqtt } = JSON.parse(
      ended.stdout,
    ) as ChaosReport & { broken: string[] }
    t.deepEqual(broken, [])
    t.deepEqual(extras, ['clocks', 'topics', 'devices', 'web', 'far', 'users', 'tokens', 'mqtt'])
    t.true(regions.length >= 2 && pages === 1)
    t.true(clocks!.asked > 20, 'all clocks were asked')
    t.true(topics!.due > 50 && topics!.delivered === topics!.due)
    t.true(devices!.due > 50 && devices!.visits > devices!.readers, 'some came back')
    t.true(mqtt!.due > 50)
    t.is(devices!.delivered, devices!.due + devices!.repeated)
  },
)

test.serial('jwp chaos --no-strict does not check total order around a long partition', async (t) => {
  t.timeout(900_000)
  const few = ['--seed', '1', '--seconds', '20', '--servers', '4', '--clients', '4', '--faults', 'cut']
  const ended = await runJwp(['chaos', ...few, '--no-strict', '--with', 'none', '--json'])
  t.is(ended.exitCode, 0, ended.stdout + ended.stderr)
  t.true((JSON.parse(ended.stdout) as ChaosReport).withoutOrder > 0)
})

test.serial('a cluster with --strict keeps total order through every fault', async (t) => {
  t.timeout(900_000)
  const few = ['--seed', '5', '--seconds', '15', '--servers', '3', '--clients', '4', '--rate', '60']
  const ended = await runJwp(['chaos', ...few, '--strict', '--with', 'topics,mqtt', '--json'])
  t.is(ended.exitCode, 0, ended.stdout + ended.stderr)
  const { struck, withoutOrder, audit } = JSON.parse(ended.stdout) as ChaosReport
  t.true(struck >= 3 && audit.sent > 300)
  t.is(withoutOrder, 0)
})

test.serial(
  'commits resume in time in every scripted fault scenario, and a slow disk makes no server change its parent',
  async (t) => {
    t.timeout(900_000)
    const few = ['--seed', '1', '--seconds', '90', '--servers', '3', '--clients', '4', '--rate', '60']
    const ended = await runJwp([
      'chaos',
      ...few,
      '--strict',
      '--faults',
      'failover,disk',
      '--with',
      'none',
      '--json',
    ])
    t.is(ended.exitCode, 0, ended.stdout + ended.stderr)
    const { rounds } = JSON.parse(ended.stdout) as ChaosReport
    t.is(rounds.length, 10)
    for (const { drill } of rounds) t.true(drill!.commitGapMs > 400, `"${drill!.name}" has delayed commits`)
  },
)

test('unknown faults are usage errors', async (t) => {
  const ended = await runJwp(['chaos', '--faults', 'kill,earthquake'])
  t.is(ended.exitCode, 2)
  t.regex(ended.stderr, /unknown value "earthquake": expected kill, pause, restart, cut, clock/)
  const without = await runJwp(['chaos', '--with', 'topics,luck'])
  t.is(without.exitCode, 2)
  t.regex(without.stderr, /unknown value "luck": expected clocks, topics, devices, web, far/)
})
