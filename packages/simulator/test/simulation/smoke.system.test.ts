/** A few hundred simulation runs for every change. For a long run, use `npx jwp sim --seeds 10000`. */
import { faultMixes, type FaultMix } from '@jwp/simulator'
import test from 'ava'
import { assertGuarantees } from '../support/assert-guarantees.js'

const seedsPerTest = 25

const blocks = (first: number, count: number): number[] =>
  Array.from({ length: count }, (_, k) => first + k * seedsPerTest)

// These seeds add to seed 1001, which sample.test.ts runs for every fault mix.
for (const mix of Object.keys(faultMixes) as FaultMix[])
  test(`all guarantees hold under the fault mix "${mix}", seeds 1003 to 1005`, (t) => {
    for (let seed = 1003; seed <= 1005; seed++) assertGuarantees(t, seed, mix)
  })

for (const first of blocks(1, 8)) {
  test(`all guarantees hold while processes crash, shut down and restart, seeds ${first} to ${first + seedsPerTest - 1}`, (t) => {
    for (let seed = first; seed < first + seedsPerTest; seed++) assertGuarantees(t, seed, 'processes')
  })
}

for (const first of blocks(1, 3)) {
  test(`all guarantees hold under partitions and pauses, seeds ${first} to ${first + seedsPerTest - 1}`, (t) => {
    for (let seed = first; seed < first + seedsPerTest; seed++) assertGuarantees(t, seed, 'all')
  })
}

test('all guarantees hold with round trips of up to a second, seeds 1 to 25', (t) => {
  for (let seed = 1; seed <= seedsPerTest; seed++) assertGuarantees(t, seed, 'far')
})

for (const mix of ['outages', 'strict-outages'] as const)
  test(`commits resume in time under "${mix}", seeds 1 to 25`, (t) => {
    const runs = Array.from({ length: seedsPerTest }, (_, k) => assertGuarantees(t, k + 1, mix))
    const checked = runs.flatMap(({ coverage }) => coverage).filter(({ checked }) => checked > 0)
    for (const bound of ['served within 10 s', 'resume within 3 s'])
      t.true(checked.some(({ guarantee }) => guarantee.includes(bound)))
  })

test('phones keep slow connections and redial silent ones, seeds 1 to 25', (t) => {
  const runs = Array.from({ length: seedsPerTest }, (_, k) => assertGuarantees(t, k + 1, 'phones'))
  t.true(
    runs.some(({ coverage }) => coverage.some(({ guarantee }) => guarantee.includes('silent connection'))),
  )
})

test('all guarantees hold while login tokens expire, seeds 1 to 25', (t) => {
  for (let seed = 1; seed <= seedsPerTest; seed++) assertGuarantees(t, seed, 'tokens')
})

test('history is complete or reports a gap, seeds 1 to 25', (t) => {
  const runs = Array.from({ length: seedsPerTest }, (_, k) => assertGuarantees(t, k + 1, 'history').history)
  t.true(runs.some(({ stored }) => stored > 0))
  t.true(runs.some(({ quiet }) => quiet > 0))
  t.true(runs.some(({ compared }) => compared > 0))
  t.true(runs.some(({ gaps }) => gaps > 0))
})

test("after a merge, the history includes messages that only the partition's losing side had stored", (t) => {
  for (const seed of [37, 76]) t.true(assertGuarantees(t, seed, 'history').history.united > 0)
})

test('a greedy user leaves quota for others, seeds 1 to 25', (t) => {
  const runs = Array.from({ length: seedsPerTest }, (_, k) => assertGuarantees(t, k + 1, 'quotas'))
  t.true(runs.some(({ quotaRefusals }) => quotaRefusals > 0))
})

test('MQTT sessions survive the failure of their servers, seeds 1 to 25', (t) => {
  const runs = Array.from({ length: seedsPerTest }, (_, k) => assertGuarantees(t, k + 1, 'mqtt').mqtt)
  for (const judged of ['atLeastOnce', 'exactlyOnce', 'due', 'forbidden'] as const)
    t.true(
      runs.some((run) => run[judged] > 0),
      judged,
    )
})

test('consumer groups lose no job, seeds 1 to 25', (t) => {
  const runs = Array.from({ length: seedsPerTest }, (_, k) => assertGuarantees(t, k + 1, 'groups').jobs)
  for (const judged of ['done', 'dead', 'repeated'] as const)
    t.true(
      runs.some((run) => run[judged] > 0),
      judged,
    )
})

test('rooms keep no dead members and report no spurious leaves, seeds 1 to 25', (t) => {
  const runs = Array.from(
    { length: seedsPerTest },
    (_, k) => assertGuarantees(t, k + 1, 'rooms').roomPresence,
  )
  t.true(runs.some(({ leaves, reconnects }) => leaves > 0 && reconnects > 0))
})

test('a simulation without faults converges at once, and all clients see one order', (t) => {
  let moves = 0
  let byTopic = 0
  let places = 0
  let inInboxes = 0
  let refusals = 0
  for (let seed = 1; seed <= seedsPerTest; seed++) {
    const { orderPromise, deliveries, quietMoves, chosen, toldPlaces, letters, refused } = assertGuarantees(
      t,
      seed,
      'none',
    )
    t.is(orderPromise, 'holds')
    t.true(deliveries > 0)
    moves += quietMoves
    byTopic += chosen
    places += toldPlaces
    inInboxes += letters
    refusals += refused
  }
  t.true(byTopic > 0, 'readers have chosen topics, and got them')
  t.true(inInboxes > 0, 'readers have inboxes, and get what is in them')
  t.true(refusals > 0, 'some messages were refused, and their clients went on')
  t.true(places > 1_000, 'publishers were told where their messages are')
  t.true(moves > 0, 'users were sent to another server, and no client was told that they have gone')
})
