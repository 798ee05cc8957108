import test from 'ava'
import { changed, hashOf, routeOf } from '#dist/live/route.js'

test("client ids and filters survive a round trip through the live page's URL fragment", (t) => {
  for (const filter of ['a/+/#', '?&=% +', '%2F', '<b>\u202e', '/'])
    t.deepEqual(routeOf(hashOf('topics', { filter })), { view: 'topics', params: { filter } })
  t.is(changed(routeOf('#clients?id=a&sort=lag'), { id: undefined }), '#clients?sort=lag')
})

test('an unknown or malformed URL fragment opens the servers view', (t) => {
  for (const hash of ['', '#', '#nothing', '#%']) t.deepEqual(routeOf(hash), { view: 'servers', params: {} })
})
