/** A root whose disk hangs steps down, says so, and serves again when the disk recovers. */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@jwp/transport'
import test from 'ava'
import { Audience } from '../support/audience.js'
import { RealNetwork } from '../support/real-network.js'

const preload = new URL('../../../packages/cli/dist/chaos/disk-delay.js', import.meta.url).href

for (const mode of [[], ['--strict']])
  test.serial(
    `a ${mode.length > 0 ? 'strict ' : ''}root whose disk hangs is replaced without loss`,
    async (t) => {
      const network = new RealNetwork(t)
      const flags = (letter: string): string[] => [...mode, '--data', join(network.folder, letter)]
      const environment = {
        NODE_OPTIONS: `--import=${preload}`,
        CHAOS_DISK_DELAY_FILE: join(network.folder, 'hang'),
      }
      await network.startClock()
      const a = await network.startServer('a', undefined, [...flags('a'), '--disk-timeout', '3s'], {
        environment,
      })
      for (const letter of ['b', 'c']) await network.startServer(letter, 'a', flags(letter))
      const health = async (): Promise<string> => {
        const response = await fetch(`http://localhost:${a.port}/healthz`)
        return `${response.status} ${await response.text()}`
      }
      const audience = new Audience(t, network)
      await audience.join('a', 'b', 'c')
      await audience.publishSteadily()

      writeFileSync(environment.CHAOS_DISK_DELAY_FILE, 'Infinity')
      await eventually('a is a child', async () => (await network.status('a'))?.role === 'child')
      await audience.untilAcknowledged(100)
      t.is(await health(), '503 the disk has stalled\n')
      t.regex(a.printed(), /the disk has completed no write for 3000 ms \(--disk-timeout\)/)
      t.is((await network.metrics('a'))['jwp_disk_stalled'], 1)
      const doctor = network.start('doctor', 0, ['doctor', '-rp', String(a.port)])
      t.is(await doctor.ended, 1)
      t.regex(doctor.printed(), /the disk of \S+ has stalled/)

      rmSync(environment.CHAOS_DISK_DELAY_FILE)
      await eventually('a is healthy', async () => (await health()) === '200 ok\n')
      await audience.judge()
    },
  )
