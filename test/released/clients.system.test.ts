/** The client library of each release works against today's servers. */
import type * as Library from '@jwp/client'
import { until } from '@jwp/transport'
import test from 'ava'
import { RealCluster } from '../support/real-cluster.js'
import { buildOf, releases } from '../support/releases.js'

for (const commit of releases) {
  test.serial(
    `the client library of release ${commit} registers, logs in, publishes, receives and fails over at current servers`,
    async (t) => {
      const { connect, register, LoginFailed } = (await import(
        (await buildOf(commit)).client
      )) as typeof Library
      const cluster = new RealCluster(t)
      await cluster.startClock()
      const a = await cluster.startServer('a')
      const b = await cluster.startServer('b', 'a')
      await cluster.startServer('c', 'a')
      const servers = [`localhost:${a.port}`]
      await register({ servers, username: 'ann', secret: 'horse' })
      await t.throwsAsync(connect({ servers, username: 'ann', secret: 'guess' }), { instanceOf: LoginFailed })

      const ann = await connect({ servers, username: 'ann', secret: 'horse' })
      const reader = await connect({ servers: [`localhost:${b.port}`] })
      const received = [ann, reader].map((connection) => {
        t.teardown(() => connection.close({ now: true }))
        const lines: string[] = []
        connection.on('broadcast', ({ user, activity }) => lines.push(`${user} ${String(activity['n'])}`))
        return lines
      })
      const numbers = Array.from({ length: 300 }, (_, n) => n)
      const send = (from: number, to: number): Promise<unknown> =>
        Promise.all(numbers.slice(from, to).map((n) => ann.send({ n })))
      await send(0, 100)
      await Promise.all([send(100, 200), cluster.kill('a')])
      await send(200, 300)
      t.not(ann.server?.port, a.port)
      await until(() => received.every((lines) => lines.length >= numbers.length), 'every message arrives')
      for (const lines of received)
        t.deepEqual(
          lines,
          numbers.map((n) => `ann ${n}`),
        )
    },
  )
}
