/** Whose inbox a topic is, and who may read it. */
import {
  answerTopicOf,
  filterCovers,
  filterMatches,
  filtersOverlap,
  inboxOf,
  isOwnInbox,
  whyNoFilter,
  whyNoRuleFilter,
  whyNoTopic,
  type SessionId,
} from '@jwp/protocol'
import test from 'ava'
import * as fc from 'fast-check'

const session = 'ab'.repeat(16) as SessionId

test('every username maps to a distinct, valid inbox topic', async (t) => {
  const name = fc.oneof(
    fc.string({ minLength: 1, maxLength: 40 }),
    fc.constantFrom('a/b', '+', '#', 'a%2Fb', '%', '$', 'größe'),
  )
  await fc.assert(
    fc.property(name, name, (one, other) => {
      t.is(whyNoTopic(inboxOf(one)), undefined)
      t.true(isOwnInbox(`${inboxOf(one)}/#`, one, undefined))
      t.is(isOwnInbox(inboxOf(one), other, undefined), one === other)
    }),
  )
})

test("only its owner may read an inbox, and anonymous clients have only their session's", (t) => {
  for (const [filter, username, expected] of [
    ['$user/ann', 'ann', true],
    ['$user/ann/#', 'ann', true],
    ['$user/ann/from/+', 'ann', true],
    ['$user/ann', 'ann ', false],
    ['$user/ann/#', 'an', false],
    ['$user/an/n', 'ann', false],
    ['$user/anonymous', 'anonymous', false],
    [`$session/${session}/#`, 'ann', true],
    [`$session/${session}/#`, 'anonymous', true],
    [`$session/${session}0`, 'ann', false],
    ['team/ann', 'bob', true],
  ] as const)
    t.is(isOwnInbox(filter, username, session), expected, `${username} reads ${filter}`)
  t.false(isOwnInbox(`$session/${session}`, 'ann', undefined), 'it has no session')
})

test('no topic filter can match the private inbox topics of more than one user or session', (t) => {
  for (const filter of ['$user/#', '$user/+', '$session/+/x', '$user//#', '$user/'])
    t.is(whyNoFilter(filter), 'an inbox has one owner: $user/NAME', filter)
  for (const filter of ['#', '+/ann', '+/#']) {
    t.false(filterMatches(filter, '$user/ann'))
    t.false(filterCovers(filter, '$user/ann/#'), 'so a rule about it says nothing of inboxes')
    t.false(filtersOverlap(filter, '$user/ann/#') || filtersOverlap('$user/ann/#', filter))
  }
})

test('an ACL rule may cover all inboxes', (t) => {
  t.is(whyNoRuleFilter('$user/#'), undefined)
  t.true(filterCovers('$user/#', '$user/ann/#') && filterMatches('$user/#', '$user/ann'))
  t.not(whyNoRuleFilter('$user/+'), undefined)
})

test("the reply topic is in the requesting session's inbox, and a publisher without a session has none", (t) => {
  const topic = answerTopicOf(`${session}.0123abcd`, 7)!
  t.is(topic, `$session/${session}/answer/${session}.0123abcd/7`)
  t.is(whyNoTopic(topic), undefined)
  t.true(isOwnInbox(topic, 'anonymous', session))
  t.true(filterMatches(answerTopicOf(`${session}.0123abcd`, '+')!, topic))
  for (const publisher of ['root#1', '', `${session}0`, `x${session}`])
    t.is(answerTopicOf(publisher, 7), undefined)
})
