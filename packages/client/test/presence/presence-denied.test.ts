/** A program that may not read presence is told so. */
import { once } from 'node:events'
import test from 'ava'
import { register } from '@jwp/client'
import { addressOf, join, start } from '../support/real-tree.js'

test('where ACLs deny access by default, a client that requests presence gets a warning and no usernames', async (t) => {
  const server = await start(undefined, { access: 'closed', registration: 'open' })
  t.teardown(() => server.kill())
  const ann = { servers: addressOf(server), username: 'ann', secret: 'horse' }
  await register(ann)
  await join(t, ann)
  const watcher = await join(t, { servers: ann.servers, presence: true })
  t.regex(String(await once(watcher as never, 'warning')), /no permission to read presence/)
  t.deepEqual([watcher.online.size, watcher.onlineMore], [0, true])
})
