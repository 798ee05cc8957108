/** The allowances that the rehearsal's audit has only in the available mode. Times are in seconds here. */
import test, { type ExecutionContext } from 'ava'
import {
  at,
  connects,
  fault,
  gets,
  ignoringCauses,
  inAvailableMode,
  inStrictMode,
  lampIsOnline,
  members,
  reader,
  reconnects,
  sends,
  sleeps,
  status,
} from '../support/rehearsal/examples.js'
import type { InjectedFault, Observation } from '../support/rehearsal/observations.js'

const available = ignoringCauses(inAvailableMode)
const strict = ignoringCauses(inStrictMode)

/** Only `cause` allows the findings, and only in the available mode. */
function allowedOnlyBy(
  t: ExecutionContext,
  seen: Observation[],
  [kinds, condition]: readonly [string[], string],
  cause: InjectedFault,
  ...others: InjectedFault[]
): void {
  t.deepEqual(
    available(seen, cause),
    kinds.map((kind) => `1 ${kind}: ${condition}`),
  )
  t.deepEqual(strict(seen, cause), kinds)
  for (const other of others) t.deepEqual(available(seen, other), kinds, JSON.stringify(other))
}

const ann = connects(0, 'ann', 'gamma')
const overflowed = 'the log overflowed in a partition'
const overflow = fault('overflowing-partition', 90, 105, 'gamma')

test('rehearsal audit: only a long enough partition between two readers allows two orders', (t) => {
  const seen = [
    ...[...reader('a', 'alpha', { audience: 'chat' }), ...reader('b', 'beta', { audience: 'chat' })],
    ...[...sends(100, 1), ...sends(100, 1, 'bob')],
    ...[gets(101, 'a', 1), gets(102, 'a', 1, 'bob'), gets(101, 'b', 1, 'bob'), gets(102, 'b', 1)],
  ]
  allowedOnlyBy(
    t,
    seen,
    [['not in total order'], 'readers on both sides of a partition of more than 1.15 s'],
    fault('partition', 99, 101, 'beta'),
    fault('partition', 99, 101, 'gamma'),
    fault('partition', 99, 100, 'beta'),
    fault('partition', 70, 85, 'beta'),
    fault('pause', 99, 101, 'beta'),
  )
})

test('rehearsal audit: a partition delays only the messages that must cross it', (t) => {
  allowedOnlyBy(
    t,
    [ann, ...reader('bob'), ...sends(100, 1), gets(150, 'bob', 1)],
    [['delayed'], 'until 30 s after a partition that separated it from the publisher'],
    fault('partition', 99, 145, 'gamma'),
    fault('partition', 99, 145, 'beta'),
    fault('partition', 99, 115, 'gamma'),
    fault('partition', 105, 145, 'gamma'),
  )
})

test('rehearsal audit: a job may run on both sides of a partition', (t) => {
  allowedOnlyBy(
    t,
    [...members, ...sends(100, 1), gets(101, 'a', 1), gets(115, 'b', 1)],
    [['repeated'], 'a job on both sides of a partition'],
    fault('partition', 95, 114, 'beta'),
    fault('partition', 95, 114, 'gamma'),
    fault('partition', 105, 114, 'beta'),
  )
})

test("rehearsal audit: a job may repeat if its member's server hangs just as it delivers the job", (t) => {
  const finding: [string[], string] = [['repeated'], "a job, and its member's server has failed"]
  allowedOnlyBy(
    t,
    [...members, ...sends(100, 1), gets(101, 'a', 1), gets(115, 'b', 1)],
    finding,
    fault('pause', 101.1, 110, 'alpha'),
    fault('pause', 101.1, 110, 'beta'),
    fault('pause', 104, 110, 'alpha'),
    fault('pause', 101.1, 102, 'alpha'),
    fault('restart-clock', 101.1, 110, 'no server'),
  )
  allowedOnlyBy(
    t,
    [...members, ...sends(100, 1), gets(106, 'a', 1), gets(115, 'b', 1)],
    finding,
    fault('pause', 100.5, 114.9, 'beta'),
    fault('pause', 100.5, 114.9, 'gamma'),
    fault('pause', 100.5, 110, 'beta'),
    fault('pause', 110, 114.9, 'beta'),
  )
})

test('rehearsal audit: only an MQTT client that has changed sides may get a message again', (t) => {
  const twice = (server: string) => [
    ...reader('bob'),
    ...sends(100, 1),
    gets(101, 'bob', 1),
    ...reconnects(102, 'bob', server),
    gets(106, 'bob', 1),
  ]
  const partition = fault('partition', 99, 110, 'alpha')
  allowedOnlyBy(
    t,
    twice('beta'),
    [['repeated'], 'an MQTT client has changed sides in a partition'],
    partition,
    fault('partition', 99, 110, 'gamma'),
    fault('partition', 99, 100, 'alpha'),
  )
  t.deepEqual(available(twice('alpha'), partition), ['repeated'])
  t.deepEqual(
    available(
      twice('beta').map((each) => ({ ...each, isMqtt: false })),
      partition,
    ),
    ['repeated'],
  )
})

test('rehearsal audit: only an MQTT publisher that has changed sides may be reordered', (t) => {
  const seen = (server: string) => [
    ...[ann, ...reader('bob'), ...sends(100, 1), ...reconnects(101, 'ann', server), ...sends(103, 2)],
    ...[gets(104, 'bob', 2), gets(109, 'bob', 1)],
  ]
  const partition = fault('partition', 99, 108, 'gamma')
  allowedOnlyBy(
    t,
    seen('beta'),
    [['reordered'], 'an MQTT client has changed sides in a partition'],
    partition,
    fault('partition', 99, 108, 'alpha'),
  )
  t.deepEqual(available(seen('gamma'), partition), ['reordered'])
})

test("rehearsal audit: a live device's will may come after 30 s of its own server's partition", (t) => {
  allowedOnlyBy(
    t,
    [...lampIsOnline, status(131, 'offline 1'), ...reconnects(146, 'lamp')],
    [['false will'], 'its server was in a partition of more than 30 s'],
    fault('partition', 100, 145, 'alpha'),
    fault('partition', 100, 145, 'beta'),
    fault('partition', 110, 145, 'alpha'),
    fault('partition', 100, 129, 'alpha'),
  )
})

test("rehearsal audit: a banned user's message may arrive only at the lone server, during the partition", (t) => {
  const message = { stream: 'tenant/alpha', n: 1 }
  allowedOnlyBy(
    t,
    [
      ...[connects(0, 'bob'), at(100, 'operator', { saw: 'banned' })],
      at(105, 'tenant', { saw: 'sent', ...message, isUnwanted: true }),
      at(115, 'bob', { saw: 'unwanted', ...message, isStored: false }),
    ],
    [['banned message'], 'delivered at a server that a partition has kept from the ban'],
    fault('partition', 90, 120, 'alpha'),
    fault('partition', 90, 120, 'beta'),
    fault('partition', 90, 106, 'alpha'),
  )
})

test('rehearsal audit: an overflow allows the loss of what had to cross it, if the reader is told', (t) => {
  const silent = [ann, ...reader('bob'), ...sends(100, 1)]
  t.deepEqual(available(silent, overflow), ['lost'])
  allowedOnlyBy(
    t,
    [...silent, at(110, 'bob', { saw: 'new-session' })],
    [['lost', 'ended session'], overflowed],
    overflow,
    fault('long-partition', 90, 105, 'gamma'),
    fault('overflowing-partition', 90, 105, 'beta'),
  )
  t.deepEqual(available([...silent, at(140, 'bob', { saw: 'gap' })], overflow), ['lost', 'gap'])
})

test('rehearsal audit: an overflow does not excuse a silent loss 18 minutes before it', (t) => {
  for (const [saw, kind] of [
    ['gap', 'gap'],
    ['new-session', 'ended session'],
  ] as const)
    t.deepEqual(
      available(
        [
          ann,
          ...reader('bob'),
          ...sends(100, 1),
          ...sends(1_200, 2),
          ...reconnects(1_245, 'bob'),
          at(1_246, 'bob', { saw }),
        ],
        fault('overflowing-partition', 1_180, 1_244, 'gamma'),
      ),
      ['lost', `1 lost: ${overflowed}`, `1 ${kind}: ${overflowed}`],
    )
})

test('rehearsal audit: a session that an overflow ends also loses what was sent while its device slept', (t) => {
  const judged = (sent: number) =>
    available(
      [
        ...[ann, ...reader('bob'), ...sends(100, 1), ...sends(sent, 1, 'eve')],
        ...[...sleeps(50, 200, 'bob', true), at(201, 'bob', { saw: 'new-session' })],
      ],
      overflow,
    )
  const [both, one] = [2, 1].map((count) => [
    `${count} lost: ${overflowed}`,
    `1 ended session: ${overflowed}`,
  ])
  t.deepEqual(
    [judged(60), judged(150), judged(40), judged(202)],
    [both, both, ['lost', ...one!], ['lost', ...one!]],
  )
})

test('rehearsal audit: an overflow does not allow ending a session for which nothing was sent', (t) => {
  const seen = [
    ...reader('bob', 'gamma'),
    ...sends(10, 1),
    gets(11, 'bob', 1),
    at(110, 'bob', { saw: 'new-session' }),
  ]
  t.deepEqual(available(seen, overflow), ['ended session'])
})

test('rehearsal audit: an uninformed reader may lose other messages after an overflow only as it reconnects', (t) => {
  const seen = [
    ann,
    ...reader('bob', 'alpha', { isUninformed: true }),
    ...sends(100, 1),
    gets(106, 'bob', 1),
    ...sends(118, 1, 'eve'),
  ]
  t.deepEqual(available([...seen, ...reconnects(117, 'bob', 'alpha', 122)], overflow), [
    `1 lost: ${overflowed}`,
  ])
  t.deepEqual(available([...seen, ...reconnects(300, 'bob')], overflow), ['lost'])
})

test('rehearsal audit: an overflow may repeat its own messages at the lone server', (t) => {
  allowedOnlyBy(
    t,
    [...reader('bob', 'gamma'), ...sends(100, 1), gets(101, 'bob', 1), gets(107, 'bob', 1)],
    [['repeated'], overflowed],
    overflow,
    fault('long-partition', 90, 105, 'gamma'),
    fault('overflowing-partition', 90, 105, 'beta'),
    fault('overflowing-partition', 103, 106, 'gamma'),
  )
})
