/** A server whose disk hangs hands its work to one whose disk works, says so, and serves again when it recovers. */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually, until } from '@jwp/transport'
import test from 'ava'
import { connectAsync } from 'mqtt'
import { Workload } from '../support/workload.js'
import { RealCluster } from '../support/real-cluster.js'

const preload = new URL('../../../packages/cli/dist/actions/chaos/fleet/disk-delay.js', import.meta.url).href

for (const mode of [[], ['--strict']])
  test.serial(
    `a ${mode.length > 0 ? 'strict ' : ''}root whose disk hangs is replaced without loss`,
    async (t) => {
      const cluster = new RealCluster(t)
      const flags = (letter: string): string[] => [...mode, '--data', join(cluster.folder, letter)]
      const environment = {
        NODE_OPTIONS: `--import=${preload}`,
        CHAOS_DISK_DELAY_FILE: join(cluster.folder, 'hang'),
      }
      await cluster.startClock()
      const a = await cluster.startServer('a', undefined, [...flags('a'), '--disk-timeout', '3s'], {
        environment,
      })
      for (const letter of ['b', 'c']) await cluster.startServer(letter, 'a', flags(letter))
      const health = async (): Promise<string> => {
        const response = await fetch(`http://localhost:${a.port}/healthz`)
        return `${response.status} ${await response.text()}`
      }
      const workload = new Workload(t, cluster)
      await workload.join('a', 'b', 'c')
      await workload.publishSteadily()

      writeFileSync(environment.CHAOS_DISK_DELAY_FILE, 'Infinity')
      await eventually('a is a child', async () => (await cluster.status('a'))?.role === 'child')
      await workload.untilAcknowledged(100)
      t.is(await health(), '503 the disk has stalled\n')
      t.regex(a.printed(), /the disk has completed no write for 3000 ms \(--disk-timeout\)/)
      t.is((await cluster.metrics('a'))['jwp_disk_stalled'], 1)
      const doctor = cluster.start('doctor', 0, ['doctor', '-rp', String(a.port)])
      t.is(await doctor.ended, 1)
      t.regex(doctor.printed(), /the disk of \S+ has stalled/)

      rmSync(environment.CHAOS_DISK_DELAY_FILE)
      await eventually('a is healthy', async () => (await health()) === '200 ok\n')
      await workload.assertDelivery()
    },
  )

test.serial(
  'a device stays through a pause of all disks, and leaves if only its own server has one',
  async (t) => {
    const cluster = new RealCluster(t)
    const hangFile = (letter: string): string => join(cluster.folder, `hang-${letter}`)
    const start = (letter: string, parent: string | undefined, timeout: string) =>
      cluster.startServer(
        letter,
        parent,
        ['--data', join(cluster.folder, letter), '--disk-timeout', timeout],
        {
          environment: { NODE_OPTIONS: `--import=${preload}`, CHAOS_DISK_DELAY_FILE: hangFile(letter) },
        },
      )
    const untilStalled = (letter: string, value: number) =>
      eventually(`jwp_disk_stalled is ${value} at ${letter}`, async () => {
        return (await cluster.metrics(letter))['jwp_disk_stalled'] === value
      })
    await cluster.startClock()
    // With the shorter timeout, a counts as recovered while b does not yet.
    await start('a', undefined, '2s')
    const b = await start('b', 'a', '6s')
    const device = await connectAsync(`mqtt://localhost:${b.port}`)
    let disconnects = 0
    device.on('close', () => disconnects++)
    const publishing = setInterval(() => device.publish('readings', '21'), 100)
    t.teardown(() => {
      clearInterval(publishing)
      device.end(true)
    })

    for (const letter of ['a', 'b']) writeFileSync(hangFile(letter), 'Infinity')
    for (const letter of ['a', 'b']) await untilStalled(letter, 1)
    for (const letter of ['b', 'a']) rmSync(hangFile(letter))
    for (const letter of ['a', 'b']) await untilStalled(letter, 0)
    await device.publishAsync('readings', '22', { qos: 1 })
    t.is(disconnects, 0)

    writeFileSync(hangFile('b'), 'Infinity')
    await until(() => disconnects > 0)
    rmSync(hangFile('b'))
  },
)
