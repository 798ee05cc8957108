/**
 * The promises of the manual that the rehearsal's clients can observe. Each has a history that keeps it, and a twin that
 * only just breaks it. Times are in seconds here.
 */
import test from 'ava'
import {
  at,
  connects,
  fault,
  gets,
  lampWithWill,
  members,
  reader,
  reconnects,
  sends,
  sleeps,
  stalls,
  status,
  violationsOf,
} from '../support/rehearsal/examples.js'
import { findingKinds, type FindingKind } from '../support/rehearsal/findings.js'
import type { InjectedFault, Observation, Sight } from '../support/rehearsal/observations.js'

type History = readonly (Observation | InjectedFault)[]

const checkedKinds = new Set<FindingKind>()

/** The first value must give a history without violations, and each further one a history with only this kind. */
function check<const Value>(
  promise: string,
  kind: FindingKind,
  [healthy, ...broken]: readonly [Value, Value, ...Value[]],
  historyOf: (value: Value) => History,
  isStrict = true,
): void {
  checkedKinds.add(kind)
  test(`rehearsal audit, "${kind}": ${promise}`, (t) => {
    t.deepEqual(violationsOf(historyOf(healthy), isStrict), [])
    for (const value of broken)
      t.deepEqual(violationsOf(historyOf(value), isStrict), [kind], JSON.stringify(value))
  })
}

const checkAvailable: typeof check = (promise, kind, values, historyOf) =>
  check(`in the available mode, ${promise}`, kind, values, historyOf, false)

const onlyIf = (condition: boolean, ...events: History): History => (condition ? events : [])
const two = [...sends(100, 1), ...sends(101, 2)]
const bobGets = (numbers: readonly number[]): History => [
  ...reader('bob'),
  ...two,
  ...numbers.map((n) => gets(102, 'bob', n)),
]
const library = (seconds: number, client: string, balancer: 'haproxy' | 'nginx' = 'haproxy'): Observation =>
  at(seconds, client, { saw: 'connected', balancer })

// Messages

check('no acknowledged message is lost', 'lost', [[1, 2], [2], [1]], bobGets)
check(
  'each message arrives once',
  'repeated',
  [
    [1, 2],
    [1, 2, 2],
  ],
  bobGets,
)
check(
  "each publisher's messages arrive in order",
  'reordered',
  [
    [1, 2],
    [2, 1],
  ],
  bobGets,
)
check(
  'only published messages arrive',
  'failure',
  [
    [1, 2],
    [1, 2, 3],
  ],
  bobGets,
)

const abandoned = [sends(100, 1)[0]!, at(101, 'ann', { saw: 'abandoned', stream: 'chat/ann', n: 1 })]
for (const [healthy, readers] of [
  ['all readers', ['a', 'b']],
  ['no reader', []],
] as const)
  check<readonly string[]>(
    `an unacknowledged message may reach ${healthy}, but not only one`,
    'lost',
    [readers, ['a'], ['b']],
    (names) => [
      ...reader('a'),
      ...reader('b', 'beta'),
      ...abandoned,
      ...names.map((name) => gets(102, name, 1)),
    ],
  )

check(
  'an unacknowledged message that became a retained value reaches its readers',
  'lost',
  [true, false],
  (arrives) => [
    ...reader('bob'),
    ...abandoned,
    at(102, 'dashboard', { saw: 'shown', topic: 'chat/ann', text: 'chat/ann 1' }),
    ...onlyIf(arrives, gets(102, 'bob', 1)),
  ],
)

check(
  'an unacknowledged message reaches the other readers within 10 s of the first',
  'delayed',
  [112, 112.1],
  (late) => [...reader('a'), ...reader('b'), ...abandoned, gets(102, 'a', 1), gets(late, 'b', 1)],
)

check('a reader gets only what it has subscribed to', 'misdelivered', ['chat/ann', 'chat/eve'], (stream) => [
  ...reader('bob', 'alpha', { streams: [stream] }),
  ...sends(100, 1),
  gets(101, 'bob', 1),
])

check(
  'all subscribers see one order',
  'not in total order',
  [
    ['ann', 'eve'],
    ['eve', 'ann'],
  ],
  (order) => [
    ...reader('a', 'alpha', { audience: 'chat' }),
    ...reader('b', 'beta', { audience: 'chat' }),
    ...sends(100, 1),
    ...sends(100, 1, 'eve'),
    gets(101, 'a', 1),
    gets(101, 'a', 1, 'eve'),
    ...order.map((from) => gets(101, 'b', 1, from)),
    fault('partition', 99, 120, 'beta'),
  ],
)

check('a group runs each job at least once', 'lost', [true, false], (runs) => [
  ...members,
  ...sends(100, 1),
  ...onlyIf(runs, gets(101, 'b', 1)),
])

check('a returning session gets its backlog', 'lost', [true, false], (arrives) => [
  ...reader('bob'),
  ...sleeps(50, 300, 'bob', true),
  ...sends(100, 1),
  ...onlyIf(arrives, gets(301, 'bob', 1)),
])

check('only a reader that was away beyond the retention has a gap', 'gap', [129.1, 129], (woke) => [
  ...reader('bob'),
  ...sleeps(100, woke, 'bob', true),
  at(woke + 1, 'bob', { saw: 'gap' }),
])

check(
  'a session survives a failover, even one without subscriptions',
  'ended session',
  [false, true],
  (ends) => [
    connects(0, 'ann'),
    ...reconnects(100, 'ann', 'beta'),
    ...onlyIf(ends, at(101, 'ann', { saw: 'new-session' })),
    fault('kill', 100, 110, 'alpha'),
  ],
)

// Timestamps and compare-and-set

const stamped = (client: string, n: number, timestamp: number, seconds = 102): Observation =>
  at(seconds, client, { saw: 'received', stream: 'chat/ann', n, timestamp })

check('timestamps increase and never repeat', 'wrong timestamp', [8, 7, 6], (second) => [
  ...reader('bob'),
  ...two,
  stamped('bob', 1, 7),
  stamped('bob', 2, second),
])

const restamped = (timestamp: number, struck: string): History => [
  ...members.map((each) => ({ ...each, group: each.client })),
  ...sends(100, 1),
  stamped('a', 1, 7),
  stamped('b', 1, timestamp),
  fault('partition', 99, 110, struck),
]
check('a delivered message is never logged anew', 'wrong timestamp', [7, 8], (each) =>
  restamped(each, 'beta'),
)
checkAvailable('only the lone server has other timestamps', 'wrong timestamp', ['beta', 'gamma'], (each) =>
  restamped(8, each),
)

const increments = (seconds: number, client: string, count: number): Observation =>
  at(seconds, client, { saw: 'incremented', count })

check(
  'one compare-and-set succeeds on each value, and a refused one has no effect',
  'not linearizable',
  [2, 1, 3],
  (count) => [increments(100, 'a', 1), increments(101, 'b', count)],
)

for (const [earlier, sight] of [
  ['write', { saw: 'incremented', count: 1 }],
  ['read', { saw: 'read', count: 1, beganMs: 99_000 }],
] as const)
  check(
    `a read sees the value of an earlier ${earlier}`,
    'not linearizable',
    [100_000, 100_001],
    (beganMs) => [at(100, 'a', sight), at(101, 'b', { saw: 'read', count: 0, beganMs })],
  )

// Liveness

const justOver = (bound: number): [number, number, number] => [bound, bound + 0.1, 9.9]

check('commits do not stall without a fault', 'stalled', justOver(3), (length) => stalls(100, length))

for (const [bound, kinds] of [
  [3, ['kill', 'pause', 'drain', 'restart', 'restart-empty']],
  [
    4,
    ['kill-host', 'isolate-host', 'replace-host', 'pause-host', 'partition', 'long-partition', 'full-disk'],
  ],
  [9, ['pause-disk']],
] as const)
  for (const kind of kinds)
    check(`commits resume within ${bound} s of ${kind}`, 'stalled', justOver(bound), (length) => [
      ...stalls(100, length),
      fault(kind, 100, 140, 'alpha'),
    ])

for (const [bound, kind] of [
  [3, 'kill-host'],
  [8, 'pause-disk'],
] as const)
  checkAvailable(`commits resume within ${bound} s of ${kind}`, 'stalled', justOver(bound), (length) => [
    ...stalls(100, length),
    fault(kind, 100, 140, 'alpha'),
  ])

for (const strikes of ['no server', 'nginx'])
  check(`a fault that strikes ${strikes} extends no stall`, 'stalled', justOver(3), (length) => [
    ...stalls(100, length),
    { ...fault('restart', 100, 110, strikes), repairMs: 102_000 },
  ])

check(
  "the bound counts again from an early repair, but not from the server's recovery",
  'stalled',
  justOver(5),
  (length) => [...stalls(100, length), { ...fault('kill', 100, 108, 'alpha'), repairMs: 102_000 }],
)

check('a repair after the bound excuses nothing', 'stalled', [103_000, 103_100], (repairMs) => [
  ...stalls(100, 5),
  { ...fault('kill', 100, 108, 'alpha'), repairMs },
])

check('commits resume within 15 s after all disks do', 'stalled', [20, 20.1], (length) => [
  ...stalls(100, length),
  fault('pause-all-disks', 100, 105, 'all servers'),
])

check('one slow publisher is no stall', 'stalled', [103, 103.1], (seconds) => [
  ...stalls(100, 9),
  connects(0, 'eve', 'gamma'),
  ...sends(seconds - 0.1, 1, 'eve'),
])

check("the wait of the failed server's own client is no stall", 'stalled', ['beta', 'alpha'], (struck) => [
  ...stalls(100, 9),
  fault('pause', 100, 109, struck),
])

check('an assumed acknowledgement does not hide a stall', 'stalled', [false, true], (isAssumed) => [
  ...stalls(100, 9),
  connects(0, 'web', 'gamma'),
  ...sends(101, 1, 'web').map((each) => ({ ...each, isAssumed })),
])

check('a healthy server delivers within 10 s', 'delayed', [110.1, 110.2], (seconds) => [
  ...reader('bob', 'beta'),
  ...sends(100, 1),
  gets(seconds, 'bob', 1),
  fault('kill-host', 99, 140, 'alpha'),
])

check("the failed host's clients are back within 30 s", 'delayed', [130, 130.1], (back) => [
  connects(0, 'bob'),
  ...reconnects(100, 'bob', 'beta', back),
  fault('kill-host', 100, 140, 'alpha'),
])

check('every client returns', 'stranded', [2, 1], (count) => [
  connects(0, 'bob'),
  ...reconnects(100, 'bob', 'beta').slice(0, count),
  fault('kill', 100, 110, 'alpha'),
])

// Connections

const dropsAt = (seconds: number, ...more: History): History => [
  connects(0, 'lamp'),
  ...reconnects(seconds, 'lamp'),
  ...more,
]

check('healthy servers drop no device', 'dropped', [0, 1, 60], (length) => [
  connects(0, 'lamp'),
  ...Array.from({ length }, (_, k) => reconnects(10 * (k + 1), 'lamp')).flat(),
])

for (const kind of ['kill', 'kill-host', 'partition', 'pause', 'pause-disk', 'drain'])
  check(
    `a healthy server keeps its devices during ${kind} of another`,
    'dropped',
    ['alpha', 'beta'],
    (struck) => dropsAt(106, fault(kind, 100, 110, struck)),
  )

check(
  'a balancer ends only its own connections, and a clock none',
  'dropped',
  ['haproxy', 'nginx', 'no server'],
  (struck) => dropsAt(100, fault('restart', 100, 105, struck)),
)
check('a fault ends no connection before it begins', 'dropped', [100, 99.9], (seconds) =>
  dropsAt(seconds, fault('kill', 100, 110, 'alpha')),
)
check('a fault ends no connection long after its repair', 'dropped', [115, 115.1], (seconds) =>
  dropsAt(seconds, fault('pause', 100, 110, 'alpha')),
)
check('a brief partition ends no connection', 'dropped', [101.2, 101.1], (healed) =>
  dropsAt(101, fault('partition', 100, healed, 'alpha')),
)
check('a server keeps its clients until its disk has stalled', 'dropped', [105, 104.9], (seconds) =>
  dropsAt(seconds, fault('pause-disk', 100, 110, 'alpha')),
)
check(
  'when all disks pause, only the library leaves, after 5 s',
  'dropped',
  [
    [false, 105],
    [false, 104.9],
    [true, 105],
  ],
  ([isMqtt, seconds]) => [
    connects(0, 'bob', 'alpha', { isMqtt }),
    ...reconnects(seconds, 'bob'),
    fault('pause-all-disks', 100, 110, 'all servers'),
  ],
)
check(
  'only nginx keeps sending clients to a draining server',
  'dropped',
  ['nginx', 'haproxy'],
  (balancer) => [
    library(106, 'bob', balancer),
    ...reconnects(107, 'bob', 'beta'),
    fault('drain', 100, 110, 'alpha'),
  ],
)
checkAvailable(
  'the lone server keeps the devices that still reach it',
  'dropped',
  [true, false],
  (isSilent) => dropsAt(110, { ...fault('partition', 100, 120, 'alpha'), isSilent }),
)
checkAvailable('the heal ends a connection only if its will was published', 'dropped', [100, 111], (from) => [
  connects(0, 'lamp', 'alpha', { hasWill: true }),
  ...onlyIf(from === 100, status(131, 'offline 1')),
  ...reconnects(141, 'lamp'),
  ...onlyIf(from !== 100, status(141, 'offline 1')),
  fault('partition', from, 140, 'alpha'),
])
checkAvailable(
  'only an overflow ends connections on the other side',
  'dropped',
  ['overflowing-partition', 'long-partition'],
  (kind) => dropsAt(141, fault(kind, 100, 140, 'beta')),
)

// Wills

const will = (seconds: number): Observation => status(seconds, 'offline 1')

check('no will precedes the end that a device has chosen', 'false will', [99.8, 99.7, 96], (seconds) => [
  ...lampWithWill,
  ...sleeps(100, 200, 'lamp', false),
  will(seconds),
])

for (const kind of ['drain', 'pause', 'pause-host', 'partition', 'pause-disk'])
  check(
    `no will precedes the end of its connection during ${kind}`,
    'false will',
    [108, 107.9, 106],
    (seconds) => [
      ...lampWithWill,
      ...reconnects(110, 'lamp', 'beta'),
      will(seconds),
      fault(kind, 100, 120, 'alpha'),
    ],
  )

check(
  'a device learns late of an end only if its own process is busy',
  'false will',
  [2_000, 1_900],
  (lagMs) => [
    ...lampWithWill,
    at(110, 'lamp', { saw: 'disconnected', lagMs }),
    connects(111, 'lamp', 'beta', { attempt: 2 }),
    will(106),
    fault('drain', 100, 120, 'alpha'),
  ],
)

check('a connection ends when its host loses power', 'false will', [100, 99.9], (seconds) => [
  ...lampWithWill,
  ...reconnects(115, 'lamp', 'beta'),
  will(seconds),
  fault('kill-host', 100, 140, 'alpha'),
])

check('a server counts as dead once it has hung for 30 s', 'false will', [130, 129.9], (seconds) => [
  ...lampWithWill,
  ...reconnects(141, 'lamp'),
  will(seconds),
  fault('pause', 100, 140, 'alpha'),
])

check('DISCONNECT discards the will', 'false will', [false, true], (isClean) => [
  ...lampWithWill,
  ...sleeps(100, 200, 'lamp', isClean),
  will(100),
])

check(
  'a connection that ends without DISCONNECT has its will published',
  'missing will',
  [true, false],
  (isClean) => [...lampWithWill, ...sleeps(100, 200, 'lamp', isClean)],
)

const returnsWithoutWill = (kind: string, back = 107): History => [
  ...lampWithWill,
  ...reconnects(106, 'lamp', 'beta', back),
  fault(kind, 100, 120, 'alpha'),
]
check(
  'a device of a crashed server gets its will although it returns',
  'missing will',
  ['drain', 'kill'],
  returnsWithoutWill,
)
for (const kind of ['drain', 'partition', 'pause-disk', 'kill-host'])
  check(`a device that stays away after ${kind} gets its will`, 'missing will', [118, 118.1], (back) =>
    returnsWithoutWill(kind, back),
  )

check(
  'a watcher misses a will only if it was away beyond the retention',
  'missing will',
  [110, 90],
  (seconds) => [
    ...lampWithWill,
    ...sleeps(seconds, 300, 'lamp', false),
    ...reader('watcher'),
    ...sleeps(100, 200, 'watcher', true),
    at(201, 'watcher', { saw: 'gap' }),
  ],
)

checkAvailable(
  'only an overflow loses a will',
  'missing will',
  ['overflowing-partition', 'long-partition'],
  (kind) => [...lampWithWill, ...sleeps(110, 300, 'lamp', false), fault(kind, 100, 160, 'alpha')],
)

const willAfter = (delay: number, ...faults: InjectedFault[]): History => [
  ...lampWithWill,
  ...sleeps(100, 300, 'lamp', false),
  will(100 + delay),
  ...faults,
]
for (const [bound, where, each] of [
  [10, 'a healthy server', fault('kill-host', 100, 145, 'beta')],
  [20, 'a crashed server', fault('kill', 100, 145, 'alpha')],
  [40, 'a silent server', fault('kill-host', 100, 145, 'alpha')],
  [25, 'servers whose disks pause for 10 s', fault('pause-all-disks', 100, 110, 'all servers')],
] as const)
  check(
    `the will of a device at ${where} comes within ${bound} s`,
    'late will',
    [bound, bound + 0.1],
    (delay) => willAfter(delay, each),
  )
checkAvailable("the lone server's wills come with the merge", 'late will', [70, 70.1], (delay) =>
  willAfter(delay, fault('partition', 99, 160, 'alpha')),
)

check('a will is published once', 'repeated will', [false, true], (repeats) =>
  willAfter(0, fault('partition', 99, 105, 'alpha')).concat(onlyIf(repeats, will(106))),
)
checkAvailable(
  "only the lone server's wills are published twice",
  'repeated will',
  ['alpha', 'beta'],
  (struck) => [...willAfter(0, fault('partition', 99, 105, struck)), will(106)],
)

// Retained values and history

const states = [
  connects(0, 'lamp'),
  ...sends(10, 1, 'lamp', 'state/lamp'),
  ...sends(100, 2, 'lamp', 'state/lamp'),
]
const shows = (seconds: number, leaf: string, text: string, isRetained = false): Observation =>
  at(seconds, 'dashboard', { saw: 'shown', topic: `dev/lamp/${leaf}`, text, isRetained })
const showsOldValueAt = (seconds: number, ...faults: InjectedFault[]): History => [
  ...states,
  connects(seconds, 'dashboard', 'beta'),
  shows(seconds, 'status', 'online 1', true),
  shows(seconds, 'state', 'state/lamp 1', true),
  shows(seconds + 1, 'state', 'state/lamp 2'),
  ...faults,
]

check(
  'a new subscription gets the newest acknowledged value',
  'stale retained value',
  [100.1, 100.2],
  (seconds) => showsOldValueAt(seconds),
)
check(
  'only a server that is cut off answers with an old value',
  'stale retained value',
  ['beta', 'gamma'],
  (struck) => showsOldValueAt(105, fault('partition', 99, 110, struck)),
)

check('a subscriber ends with the last value', 'wrong last view', [2, 1], (n) => [
  ...states,
  shows(1, 'status', 'online 1'),
  shows(101, 'state', `state/lamp ${n}`),
])

const retains = (server: string, n: number): Observation =>
  at(200, server, {
    saw: 'retained',
    values: { 'dev/lamp/state': `state/lamp ${n}`, 'dev/lamp/status': 'online 1' },
  })

check('every server retains the last value', 'wrong retained value', [2, 1], (n) => [
  ...states,
  retains('beta', n),
])
check('the servers agree on an unacknowledged value', 'wrong retained value', [3, 2], (n) => [
  ...states,
  at(150, 'lamp', { saw: 'sent', stream: 'state/lamp', n: 3 }),
  at(151, 'lamp', { saw: 'abandoned', stream: 'state/lamp', n: 3 }),
  retains('alpha', 3),
  retains('beta', n),
])

check<readonly [numbers: readonly number[], hasGap: boolean]>(
  'paging through history gives each message once',
  'wrong history',
  [
    [[1, 2], false],
    [[2], false],
    [[1, 1, 2], false],
    [[1, 2], true],
  ],
  ([numbers, hasGap]) => [...two, at(200, 'alpha', { saw: 'history', stream: 'chat/ann', numbers, hasGap })],
)

// Presence and rooms

check('every server lists the users who are online', 'wrong presence', [['a'], [], ['a', 'b']], (users) => [
  library(0, 'a'),
  library(0, 'b'),
  at(100, 'b', { saw: 'slept', isClean: true }),
  at(200, 'alpha', { saw: 'online', users }),
])

const room = (...users: string[]): Sight => ({ saw: 'room', users })
const inRoom = [library(0, 'a'), library(0, 'b'), at(1, 'a', room('a', 'b')), at(1, 'b', room('a', 'b'))]

check(
  'a room lists exactly its connected members',
  'wrong room',
  [
    ['b', 'a'],
    ['a', 'b', 'c'],
    ['a', 'b', 'b'],
  ],
  (users) => [...inRoom, at(100, 'a', room(...users))],
)

const leavesAndReturns = [at(110, 'a', room('a')), at(115, 'a', room('a', 'b'))]
check(
  'a member that fails over within its grace period stays in the room',
  'false leave',
  [108, 107.9],
  (back) => [
    ...inRoom,
    ...reconnects(100, 'b', 'beta', back),
    ...leavesAndReturns,
    fault('kill', 100, 120, 'alpha', 'b'),
  ],
)
checkAvailable(
  'only a partition between them removes a connected member',
  'false leave',
  ['b', 'eve'],
  (alone) => [...inRoom, ...leavesAndReturns, fault('partition', 100, 114, 'alpha', alone)],
)

// The operator

const tenant = { stream: 'tenant/alpha', n: 1 }
const evicted = (sent: number, isStored: boolean): History => [
  at(sent, 'tenant', { saw: 'sent', ...tenant, isUnwanted: true }),
  at(sent, 'tenant', { saw: 'acknowledged', ...tenant }),
  at(100, 'operator', { saw: 'banned' }),
  at(100.5, 'operator', { saw: 'purged', beganMs: 100_000 }),
  at(120, 'bob', { saw: 'unwanted', ...tenant, isStored }),
]
check("nobody gets a banned user's message", 'banned message', [101, 101.1], (sent) => evicted(sent, false))
check('no server keeps a purged message', 'purged message', [100, 99.9], (sent) => evicted(sent, true))

test('rehearsal audit: each kind of finding has a broken history', (t) => {
  t.deepEqual([...checkedKinds].sort(), findingKinds.toSorted())
})
