/** Which servers a strict root waits for. */
import type { MemberId } from '@jwp/protocol/internal'
import test from 'ava'
import { MemberSet } from '#dist/core/replication/strict/member-set.js'
import { partial } from '../../support/partial.js'

test('a strict root that was adding a server to the in-sync set still needs its acknowledgements if it resumes the same term, but not in a new term', (t) => {
  const a = 'a#1' as MemberId
  const b = 'b#1' as MemberId
  const c = 'c#1' as MemberId
  const record = { version: 1, term: 1, members: [a, b] }
  const arbiter = { member: a, record, write: () => undefined }
  const members = new MemberSet(
    partial({ arbiter, clusterMode: { minInSync: 2, home: undefined }, inSync: { members: () => [b, c] } }),
  )
  members.review()
  members.becameRoot()
  t.is(members.awaited.join(), 'b#1,c#1')
  arbiter.record = { ...record, version: 2, term: 2 }
  members.becameRoot()
  t.is(members.awaited.join(), 'b#1')
})
