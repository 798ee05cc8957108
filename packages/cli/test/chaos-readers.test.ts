/** The black-box checkers for topic subscribers and devices in a chaos run. */
import test from 'ava'
import {
  judgeReading,
  referenceOrder,
  type ReadingResult,
  type TopicReader,
  type Visit,
} from '#dist/actions/chaos/clients/readers/topic-guarantee.js'
import { matches } from '#dist/actions/chaos/clients/readers/topic-filter.js'
import { mayRepeatFrom } from '#dist/actions/chaos/clients/readers/allowed-redelivery.js'
import { timestampFaults } from '#dist/actions/chaos/checks/timestamp-guarantee.js'

test('the chaos checker matches filters as docs/build/topics.md specifies', (t) => {
  const meant: readonly [filter: string, topics: string, others: string][] = [
    ['team/red', 'team/red', 'team/red/chat Team/red team'],
    ['team/+', 'team/red team/blue', 'team team/red/chat'],
    ['team/+/chat', 'team/red/chat', 'team/red team/red/talk'],
    ['team/#', 'team team/red team/red/chat', 'teams'],
    ['#', 'team team/red', ''],
  ]
  for (const [filter, topics, others] of meant) {
    for (const topic of topics.split(' ')) t.true(matches(filter, topic), `${filter} means ${topic}`)
    for (const topic of others.split(' ').filter(Boolean))
      t.false(matches(filter, topic), `${filter}: ${topic}`)
  }
})

/** Odd message numbers go to the topic `odd`, and even ones to `even`. */
const topicOf = (number: number): string => (number % 2 === 1 ? 'odd' : 'even')

/** Parses deliveries such as `p1 q2` (publisher letter, message number), received one millisecond apart. */
const visit = (text: string, mayRepeatFromMs = Infinity): Visit => ({
  mayRepeatFromMs,
  received: text.split(' ').map((word, atMs) => {
    const number = Number(word.slice(1))
    return { publisher: word[0]!, number, topic: topicOf(number), atMs }
  }),
})

const all: TopicReader = { name: 'all', filters: ['#'], visits: [visit('p1 q1 p2 q2 p3')] }
const publishers = [
  { name: 'p', sent: 3, acknowledged: [1, 2, 3] },
  { name: 'q', sent: 2, acknowledged: [1, 2] },
]

function judge(filter: string, ...visits: Visit[]): Partial<ReadingResult> {
  const reader = { name: 'x', filters: [filter], visits }
  const rules = { topicOf, hasTotalOrder: () => true, positions: referenceOrder([all, reader]) }
  const { lost, twice, outOfOrder, unasked, repeated } = judgeReading(publishers, [reader], rules)
  const flaws = { lost, twice, outOfOrder, unasked, repeated }
  return Object.fromEntries(Object.entries(flaws).filter(([, count]) => count > 0))
}

test('the topic checker detects lost, duplicated, reordered and unmatched messages', (t) => {
  t.deepEqual(judge('odd', visit('p1 q1 p3')), {})
  t.deepEqual(judge('odd', visit('p1 p3')), { lost: 1 })
  t.deepEqual(judge('odd', visit('p1 q1 q1 p3')), { twice: 1 })
  t.deepEqual(judge('odd', visit('q1 p1 p3')), { outOfOrder: 1 }, 'another order than the others')
  t.deepEqual(judge('odd', visit('p3 q1 p1')), { outOfOrder: 2 })
  t.deepEqual(judge('odd', visit('p1 q1 p2 p3')), { unasked: 1 })
})

test("the topic checker spans a device's connections, and allows redelivery only of its last messages before leaving", (t) => {
  t.deepEqual(judge('odd', visit('p1'), visit('q1 p3')), {})
  t.deepEqual(judge('odd', visit('p1'), visit('p3')), { lost: 1 })
  t.deepEqual(judge('odd', visit('p1 q1'), visit('q1 p3')), { twice: 1 }, 'it had said farewell')
  t.deepEqual(judge('odd', visit('p1 q1', 1), visit('q1 p3')), { repeated: 1 })
  t.deepEqual(judge('odd', visit('p1 q1', 1), visit('p1 q1 p3')), { twice: 1, repeated: 1 })
  t.deepEqual(judge('odd', visit('p1 q1 q1', 1), visit('p3')), { twice: 1 }, 'within one visit nothing may')
})

test('the chaos checker allows no redelivery after a graceful close, a little after an abrupt one, and more after a fault', (t) => {
  const left = { leftMs: 10_000, backMs: 12_000 }
  t.is(mayRepeatFrom({ ...left, isAbrupt: false }, []), Infinity)
  t.is(mayRepeatFrom({ ...left, isAbrupt: true }, []), 9_000)
  t.is(mayRepeatFrom({ ...left, isAbrupt: false }, [{ fromMs: 5_000, toMs: 9_000 }]), 3_000)
  t.is(mayRepeatFrom({ ...left, isAbrupt: false }, [{ fromMs: 11_000, toMs: 15_000 }]), 8_000)
  t.is(mayRepeatFrom({ ...left, isAbrupt: false }, [{ fromMs: 1_000, toMs: 2_000 }]), Infinity)
})

test('the timestamp checker requires increasing timestamps that agree between clients', (t) => {
  const heard = (name: string, text: string) => ({
    name,
    received: text.split(' ').map((word) => {
      const [number, timestamp] = word.split('@').map(Number)
      return { publisher: 'p', number: number!, timestamp: timestamp! }
    }),
  })
  const faults = (...texts: string[]) =>
    timestampFaults(
      texts.map((text, at) => heard(`c${at}`, text)),
      ({ number }) => number < 9,
    )
  t.deepEqual(faults('1@10 2@11', '1@10 2@11'), [])
  t.is(faults('1@10 2@10').length, 1)
  t.is(faults('1@10 2@9').length, 1)
  t.regex(faults('1@10 2@11', '1@10 2@12')[0]!, /c1 received p\/2 with timestamp 12, another client with 11/)
  t.deepEqual(faults('1@10 9@5 2@11'), [], 'where no order is promised')
})
