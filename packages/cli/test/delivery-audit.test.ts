import test from 'ava'
import {
  auditDeliveries,
  isClean,
  type PublisherRecord,
  type ReceiverRecord,
} from '#dist/shared/workload/delivery-audit.js'

/** Parses deliveries such as `"p1 q1 p2"` (publisher letter, message number). */
function receiver(name: string, text: string): ReceiverRecord {
  const received = text.split(' ').map((word) => ({ publisher: word[0]!, number: Number(word.slice(1)) }))
  return { name, received }
}

function publisher(name: string, acknowledged: number[], sent = acknowledged.length): PublisherRecord {
  return { name, sent, acknowledged }
}

const p = publisher('p', [1, 2, 3])
const q = publisher('q', [1, 2])

test('the audit passes if all receivers get every message in the same order', (t) => {
  const result = auditDeliveries([p, q], [receiver('x', 'p1 q1 p2 q2 p3'), receiver('y', 'p1 q1 p2 q2 p3')])
  t.deepEqual(result, {
    sent: 5,
    acknowledged: 5,
    unacknowledged: 0,
    delivered: 10,
    lost: 0,
    twice: 0,
    outOfOrder: 0,
    examples: [],
  })
  t.true(isClean(result))
})

test('the audit counts an acknowledged message as lost once for each receiver that lacks it', (t) => {
  const result = auditDeliveries([p, q], [receiver('x', 'p1 q1 p2 q2'), receiver('y', 'p1 q1 p2')])
  t.is(result.lost, 3)
  t.is(result.outOfOrder, 0)
  t.false(isClean(result))
})

test('the audit counts an unacknowledged message separately, and never as lost', (t) => {
  const result = auditDeliveries([publisher('p', [1], 2)], [receiver('x', 'p1 p2'), receiver('y', 'p1')])
  t.is(result.lost, 0)
  t.is(result.unacknowledged, 1)
  t.false(isClean(result))
})

test('the audit counts a repeated delivery as a duplicate, not as out of order', (t) => {
  const result = auditDeliveries(
    [p, q],
    [receiver('x', 'p1 q1 p2 p1 q2 p3'), receiver('y', 'p1 q1 p2 q2 p3')],
  )
  t.is(result.twice, 1)
  t.is(result.outOfOrder, 0)
})

test("the audit reports two receivers that disagree on the order, even if each publisher's own order is kept", (t) => {
  const result = auditDeliveries([p, q], [receiver('x', 'p1 q1 p2 q2 p3'), receiver('y', 'p1 p2 q1 q2 p3')])
  t.is(result.outOfOrder, 1)
})

test("a publisher's messages in the wrong order are out of order even if all receivers agree", (t) => {
  const result = auditDeliveries([p], [receiver('x', 'p2 p1 p3'), receiver('y', 'p2 p1 p3')])
  t.is(result.outOfOrder, 2)
})
