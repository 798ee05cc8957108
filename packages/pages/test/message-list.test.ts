import type { MessagePage, MessageReport } from '@jwp/protocol/internal'
import test from 'ava'
import { maxListed, withNewer, withOlder } from '#dist/live/operator/message-list.js'

/** The messages from `newest` down to `oldest`. */
function page(newest: number, oldest: number, hasOlder = false): MessagePage {
  const messages = Array.from({ length: newest - oldest + 1 }, (_, k) => ({ cursor: String(newest - k) }))
  return {
    messages: messages as MessageReport[],
    after: String(newest),
    before: hasOlder ? String(oldest) : undefined,
  }
}

test('the live message list marks a gap only where a poll skipped messages', (t) => {
  const list = withNewer(withNewer(withNewer(undefined, page(3, 2, true)), page(5, 4)), page(9, 8, true))
  t.deepEqual(
    list.messages.map(({ cursor, followsGap }) => (followsGap ? `${cursor} gap` : cursor)),
    ['9', '8 gap', '5', '4', '3', '2'],
  )
  t.like(list, { after: '9', before: '2' })
})

test('the message list is bounded, and can fetch again what it dropped at either end', (t) => {
  const tail = withNewer(page(maxListed, 1), page(maxListed + 10, maxListed + 1))
  t.is(tail.messages.length, maxListed)
  t.is(tail.before, '11')
  const older = withOlder(tail, page(10, 1))
  t.is(older.messages.length, maxListed)
  t.like(older, { after: String(maxListed), before: undefined })
})
