/** A strict cluster reports that its membership record is unwritable before a failover or a drain needs to write it. */
import { mkdir, rmdir } from 'node:fs/promises'
import { join } from 'node:path'
import { EtcdProcess } from '@jwp/cli/dist/actions/chaos/fleet/etcd-process.js'
import { eventually } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { Workload } from '../support/workload.js'
import { ClockGroup } from '../support/clock-group.js'
import { RealCluster } from '../support/real-cluster.js'

async function assertGuarded(
  t: ExecutionContext,
  cluster: RealCluster,
  setWritable: (isWritable: boolean) => unknown,
  reason: RegExp,
  whileUnwritable?: () => Promise<void>,
): Promise<void> {
  const flags = (letter: string): string[] => ['--strict', '--data', join(cluster.folder, letter)]
  const { port } = await cluster.startServer('a', undefined, flags('a'))
  for (const letter of ['b', 'c']) await cluster.startServer(letter, 'a', flags(letter))
  await eventually('all are members', async () => (await cluster.status('a'))?.strict?.members.length === 3)
  const workload = new Workload(t, cluster)
  await workload.join('b')
  await workload.publishSteadily()
  const untilTrouble = (value: number) =>
    eventually(
      `the metric is ${value}`,
      async () => (await cluster.metrics('a'))['jwp_strict_has_trouble'] === value,
    )

  await setWritable(false)
  await untilTrouble(1)
  const drain = cluster.start('drain', 0, ['drain', String(port)])
  t.is(await drain.ended, 1)
  t.regex(drain.printed(), reason)
  await workload.untilAcknowledged(10)
  await whileUnwritable?.()

  await setWritable(true)
  await untilTrouble(0)
  await workload.assertDelivery()
}

test.serial(
  "with etcd out of space, servers report that the cluster's membership record cannot be written, and refuse a drain",
  async (t) => {
    const etcd = await EtcdProcess.start()
    t.teardown(() => etcd.end())
    const cluster = new RealCluster(t)
    await ClockGroup.start(cluster, etcd.url, 1)
    const setWritable = async (isWritable: boolean): Promise<void> => {
      const body = JSON.stringify({
        action: isWritable ? 'DEACTIVATE' : 'ACTIVATE',
        memberID: '1',
        alarm: 'NOSPACE',
      })
      t.true((await fetch(`${etcd.url}/v3/maintenance/alarm`, { method: 'POST', body })).ok)
    }
    await assertGuarded(t, cluster, setWritable, /NOSPACE/, async () => {
      await eventually(
        'the clock gives no timestamps',
        async () => (await cluster.status('a'))?.clock.refusal !== undefined,
      )
      const doctor = cluster.start('doctor', 0, ['doctor', '-rp', String(cluster.server('a').port)])
      t.is(await doctor.ended, 1)
      t.regex(doctor.printed(), /NOSPACE[^]*a clock is running but gives no usable timestamps/)
      t.notRegex(doctor.printed(), /is unreachable|jwp clock/)
    })
  },
)

test.serial(
  "with a clock that cannot create files, servers report that the cluster's membership record cannot be written, and refuse a drain",
  async (t) => {
    const cluster = new RealCluster(t)
    await cluster.startClock()
    // Permissions do not stop the superuser, but a folder in the file's place does.
    const probe = join(cluster.folder, 'clock.json.cluster.probe')
    const block = () =>
      eventually('the probe is blocked', () =>
        mkdir(probe).then(
          () => true,
          () => false,
        ),
      )
    await assertGuarded(
      t,
      cluster,
      (isWritable) => (isWritable ? rmdir(probe) : block()),
      /cannot write the cluster/,
    )
  },
)
