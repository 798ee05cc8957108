/** A loop over more than `maxBuffered` waiting messages makes a request for each. */
import test from 'ava'
import type { ConnectOptions } from '@jwp/client'
import { deviceWith, range } from '../support/device.js'

const cases: readonly [name: string, options: Partial<ConnectOptions>, sends: boolean][] = [
  ['alone', {}, false],
  ['while it also sends', {}, true],
  ['with a window', { window: 16 }, true],
  ['beyond the byte limit', { maxBufferedBytes: 20_000 }, true],
  ['beyond the byte limit with a window', { maxBufferedBytes: 20_000, window: 16 }, true],
]

for (const [name, options, sends] of cases)
  test.serial(
    `a loop over a large backlog gets a reply to each request that it makes: ${name}`,
    async (t) => {
      const { run, publish, publisher } = await deviceWith(t, ['jobs'])
      const requests = publisher.subscribe('echo')
      await requests.ready
      void (async () => {
        for await (const request of requests)
          publisher.respond(request, request.activity).catch(() => undefined)
      })()
      await publish('jobs', range(0, 300))
      const connection = await run({ maxBuffered: 32, ...options })
      let reconnects = 0
      connection.on('connected', () => reconnects++)
      const replies: unknown[] = []
      for await (const { activity } of connection.subscribe('jobs', { durable: true })) {
        const [reply] = await Promise.all([
          connection.request('echo', { k: activity['k'] }),
          sends && connection.send({}, { topic: 'progress' }),
        ])
        if (replies.push(reply.activity['k']) === 300) break
      }
      t.deepEqual(replies, range(0, 300))
      if (options.maxBufferedBytes === undefined) t.is(reconnects, 0)
    },
  )
