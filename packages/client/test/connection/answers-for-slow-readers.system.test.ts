/** A loop awaits a response that is queued behind more messages than the receive queue can hold. */
import test from 'ava'
import type { Connection } from '@jwp/client'
import { addressOf, join, start } from '../support/real-tree.js'

const waits: Readonly<Record<string, (connection: Connection) => Promise<unknown>>> = {
  'a subscription': (connection) => connection.subscribe('new').ready,
  'an answer': (connection) => connection.request('kettle', {}, { withinMs: 60_000 }),
}
const texts = Array.from({ length: 5_000 }, (_, k) => k)

for (const window of [undefined, 5])
  for (const [what, wait] of Object.entries(waits))
    test(`a loop with a full queue can await ${what} ${window === undefined ? '' : 'with a window '}and still gets all later messages`, async (t) => {
      const server = await start()
      t.teardown(() => server.kill())
      const servers = addressOf(server)
      const kettle = await join(t, { servers })
      const requests = kettle.subscribe('kettle')
      await requests.ready
      void (async () => {
        for await (const request of requests) kettle.respond(request, {}).catch(() => undefined)
      })()
      const reader = await join(t, { servers, maxBuffered: 2, window })
      const room = reader.subscribe('room')
      await room.ready
      const padding = 'x'.repeat(1_000)
      await Promise.all(texts.map((k) => kettle.send({ k, padding }, { topic: 'room' })))
      const heard: unknown[] = []
      for await (const { activity } of room) {
        heard.push(activity['k'])
        if (heard.length === 5) await wait(reader)
        if (heard.length === texts.length) break
      }
      t.deepEqual(heard, texts)
    })
