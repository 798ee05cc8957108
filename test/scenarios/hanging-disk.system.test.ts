/** A root whose disk hangs steps down, says so, and serves again when the disk recovers. */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@jwp/transport'
import test from 'ava'
import { Workload } from '../support/workload.js'
import { RealCluster } from '../support/real-cluster.js'

const preload = new URL('../../../packages/cli/dist/chaos/disk-delay.js', import.meta.url).href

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
