/**
 * When the cluster loses all its state, the client starts a new session, and the message ids that address replies
 * restart too.
 */
import test from 'ava'
import { NotAnswered, type Broadcast } from '@jwp/client'
import { until } from '@jwp/transport'
import { addressOf, join, start } from '../support/real-tree.js'

test('requests of a replaced session fail with NotAnswered, and later requests are answered', async (t) => {
  const first = await start()
  t.teardown(() => first.kill())
  const servers = addressOf(first)
  const limits = { keptAfterLogged: 1, backoffMinMs: 1, backoffMaxMs: 1 }
  const requester = await join(t, { servers, limits })
  const warnings: string[] = []
  let between: Promise<Broadcast> | undefined
  requester.on('warning', (text) => {
    warnings.push(text)
    // The client has no session at this moment, and so no inbox.
    between ??= requester.request('kettle', {}, { withinMs: 60_000 })
  })
  for (let k = 0; k < 10; k++) await requester.send({ k })
  const kettle = await join(t, { servers })
  const requests = kettle.subscribe('kettle')
  await requests.ready
  const unanswered = requester.request('kettle', {}, { withinMs: Infinity }).catch((error: unknown) => error)
  for await (const _ of requests) break
  await requester.send({ text: 'the request is acknowledged before this' })

  first.kill()
  await until(() => requester.server === undefined, 'it is lost')
  // The requester finds the new cluster only once that has a responder, since a request before then goes unanswered.
  const root = await start()
  t.teardown(() => root.kill())
  const newKettle = await join(t, { servers: addressOf(root) })
  const again = newKettle.subscribe('kettle')
  await again.ready
  void (async () => {
    for await (const request of again) newKettle.respond(request, { celsius: 96 }).catch(() => undefined)
  })()
  const second = await start(root, { listenPort: first.port })
  t.teardown(() => second.kill())
  const error = await unanswered
  t.true(error instanceof NotAnswered, String(error))
  t.is(String(error), 'NotAnswered: the request can no longer be answered: the session was replaced')
  t.deepEqual(warnings, ["the cluster has lost this session's messages: a new session begins"])
  t.is((await requester.request('kettle', {})).activity['celsius'], 96)
  await t.notThrowsAsync(between!)
})
