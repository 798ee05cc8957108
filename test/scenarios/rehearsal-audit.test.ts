/** The rehearsal's audit, on observations that are written by hand. Times are in seconds here. */
import test from 'ava'
import { audit } from '../support/rehearsal/audit.js'
import type { InjectedFault, Observation, Sight } from '../support/rehearsal/observations.js'

const at = (seconds: number, client: string, sight: Sight): Observation => ({
  ...sight,
  client,
  atMs: 1_000 * seconds,
})
const connects = (seconds: number, client: string) => at(seconds, client, { saw: 'connected' })
const reconnects = (seconds: number, client: string) => [
  at(seconds, client, { saw: 'disconnected' }),
  connects(seconds + 1, client),
]
const reader = (client: string, more = {}) => [
  connects(0, client),
  at(0, client, { saw: 'subscribed', streams: ['chat/'], ...more }),
]
const gets = (seconds: number, client: string, n: number, from = 'ann') =>
  at(seconds, client, { saw: 'received', stream: `chat/${from}`, n })
const sends = (seconds: number, n: number, client = 'ann', stream = `chat/${client}`) => [
  at(seconds, client, { saw: 'sent', stream, n }),
  at(seconds + 0.1, client, { saw: 'acknowledged', stream, n }),
]
const status = (seconds: number, text: string) =>
  at(seconds, 'watcher', { saw: 'status', device: 'lamp', text })

const fault = (kind: string, from: number, to: number, ...clients: string[]): InjectedFault => ({
  ...{ kind, title: kind, clients },
  ...{ fromMs: 1_000 * from, toMs: 1_000 * to },
})

/** The kinds of the violations, and then what was allowed. */
function judge(observations: Observation[], faults: InjectedFault[] = [], isStrict = false): string[] {
  const { violations, allowed } = audit(observations, { faults, isStrict, retentionMs: 30_000 })
  return [...violations.map(({ kind }) => kind), ...[...allowed].map(([what, count]) => `${count} ${what}`)]
}

test('rehearsal audit: it names lost, repeated, reordered and invented messages', (t) => {
  const start = [...reader('bob'), ...sends(100, 1), ...sends(101, 2)]
  const judged = (...numbers: number[]) =>
    judge([...start, ...numbers.map((n, k) => gets(102 + k, 'bob', n))])
  t.deepEqual(
    [judged(1, 2), judged(2), judged(1, 2, 1), judged(2, 1), judged(1, 2, 3)],
    [[], ['lost'], ['repeated'], ['reordered'], ['failure']],
  )
})

test('rehearsal audit: a job may repeat if the member that had it has lost its connection', (t) => {
  const members = ['a', 'b'].flatMap((name) => reader(name, { group: 'g' }))
  const once = [...members, ...sends(100, 1), gets(101, 'a', 1)]
  t.deepEqual(judge(once), [])
  t.deepEqual(judge([...once, gets(105, 'b', 1)]), ['repeated'])
  t.deepEqual(judge([...once, ...reconnects(102, 'b'), gets(105, 'b', 1)]), ['repeated'])
  t.deepEqual(judge([...once, ...reconnects(102, 'a'), gets(105, 'b', 1)]), [
    '1 repeated: QoS 1 or a job, and a connection has ended',
  ])
})

test("rehearsal audit: a job may also repeat if its member's server hangs just as the member gets it", (t) => {
  const members = ['a', 'b'].flatMap((name) => reader(name, { group: 'g' }))
  const twice = [...members, ...sends(100, 1), gets(101, 'a', 1), gets(115, 'b', 1)]
  t.deepEqual(judge(twice, [fault('pause', 101.1, 110, 'a')], true), [
    "1 repeated: a job, and its member's server has failed",
  ])
  for (const other of [
    fault('pause', 101.1, 110, 'b', 'ann'),
    fault('pause', 104, 110, 'a'),
    fault('pause', 101.1, 102, 'a'),
    fault('restart-clock', 101.1, 110, 'a'),
  ])
    t.deepEqual(judge(twice, [other]), ['repeated'])
})

test("rehearsal audit: a job may also repeat if its member's server hangs just before delivering it", (t) => {
  const members = ['a', 'b'].flatMap((name) => reader(name, { group: 'g' }))
  const twice = [...members, ...sends(100, 1), gets(106, 'a', 1), gets(115, 'b', 1)]
  t.deepEqual(judge(twice, [fault('pause', 100.5, 114.9, 'b')]), [
    "1 repeated: a job, and its member's server has failed",
  ])
  for (const other of [
    fault('pause', 100.5, 114.9, 'ann'),
    fault('pause', 100.5, 110, 'b'),
    fault('pause', 110, 114.9, 'b'),
    fault('restart-clock', 100.5, 114.9, 'b'),
  ])
    t.deepEqual(judge(twice, [other]), ['repeated'])
})

test('rehearsal audit: only an MQTT client that has reconnected during a partition may get a message again', (t) => {
  const twice = (isMqtt: boolean) => [
    ...[...reader('bob'), ...sends(100, 1), gets(101, 'bob', 1), at(102, 'bob', { saw: 'disconnected' })],
    ...[at(105, 'bob', { saw: 'connected', isMqtt }), gets(106, 'bob', 1)],
  ]
  const partition = fault('partition', 99, 110, 'bob')
  t.deepEqual(judge(twice(true), [partition]), ['1 repeated: an MQTT client has reconnected in a partition'])
  t.deepEqual(judge(twice(false), [partition]), ['repeated'])
  t.deepEqual(judge(twice(true), [partition], true), ['repeated'])
  t.deepEqual(judge(twice(true), [fault('partition', 99, 104, 'bob')]), ['repeated'])
})

test('rehearsal audit: only a long enough partition that touches a reader allows two orders, and not in strict mode', (t) => {
  const seen = [
    ...['a', 'b'].flatMap((name) => reader(name, { audience: 'chat' })),
    ...[...sends(100, 1), ...sends(100, 1, 'bob')],
    ...[gets(101, 'a', 1), gets(102, 'a', 1, 'bob'), gets(101, 'b', 1, 'bob'), gets(102, 'b', 1)],
  ]
  t.deepEqual(judge(seen, [fault('partition', 99, 101, 'b')]), [
    '1 not in total order: a partition of more than 1.15 s',
  ])
  for (const other of [
    fault('partition', 99, 101, 'c'),
    fault('partition', 99, 100, 'b'),
    fault('partition', 50, 60, 'b'),
    fault('pause', 99, 101, 'b'),
  ])
    t.deepEqual(judge(seen, [other]), ['not in total order'])
  t.deepEqual(judge(seen, [fault('partition', 99, 101, 'b')], true), ['not in total order'])
})

test('rehearsal audit: an overflow allows a loss only if the reader is told', (t) => {
  const silent = [...reader('bob'), ...sends(100, 1)]
  const told = [...silent, at(110, 'bob', { saw: 'new-session' })]
  const overflow = [fault('overflowing-partition', 90, 105, 'ann')]
  t.deepEqual(judge(silent, overflow), ['lost'])
  t.deepEqual(judge(told, [fault('long-partition', 90, 105, 'ann')]), ['lost', 'ended session'])
  t.deepEqual(judge(told, overflow), [
    '1 lost: the log overflowed in a partition',
    '1 ended session: the log overflowed in a partition',
  ])
})

test('rehearsal audit: a gap may lie before any message of the read that reports it', (t) => {
  const judged = (firstAt: number) =>
    judge(
      [
        ...[...reader('bob'), ...sends(100, 1), ...sends(140, 2)],
        ...[gets(firstAt, 'bob', 1), gets(149.99, 'bob', 2), at(150, 'bob', { saw: 'gap' })],
      ],
      [fault('overflowing-partition', 90, 105, 'ann')],
    )
  t.deepEqual([judged(149.98), judged(145)], [['1 gap: the log overflowed in a partition'], ['gap']])
})

test('rehearsal audit: an overflow does not allow ending a session for which nothing was sent', (t) => {
  const seen = [...reader('bob'), ...sends(10, 1), gets(11, 'bob', 1), at(110, 'bob', { saw: 'new-session' })]
  t.deepEqual(judge(seen, [fault('overflowing-partition', 90, 105, 'bob')]), ['ended session'])
})

test('rehearsal audit: an uninformed reader may lose other messages after an overflow only as it reconnects', (t) => {
  const seen = [
    ...reader('bob', { isUninformed: true }),
    ...sends(100, 1, 'eve'),
    gets(101, 'bob', 1, 'eve'),
    ...sends(130, 1),
  ]
  const overflow = [fault('overflowing-partition', 90, 105, 'eve')]
  t.deepEqual(judge([...seen, ...reconnects(140, 'bob')], overflow), [
    '1 lost: the log overflowed in a partition',
  ])
  t.deepEqual(judge([...seen, ...reconnects(300, 'bob')], overflow), ['lost'])
})

test('rehearsal audit: a message that its publisher has abandoned is neither stranded nor due', (t) => {
  const lamp = [
    connects(0, 'lamp'),
    ...sends(1, 1, 'lamp', 'state/lamp'),
    sends(2, 2, 'lamp', 'state/lamp')[0]!,
  ]
  const abandoned = [...lamp, at(3, 'lamp', { saw: 'abandoned', stream: 'state/lamp', n: 2 })]
  const read = (state: string) =>
    at(9, 'alpha', { saw: 'retained', values: { 'dev/lamp/state': state, 'dev/lamp/status': 'online 1' } })
  t.deepEqual(
    ['state/lamp 1', 'state/lamp 2', ''].map((state) => judge([...abandoned, read(state)])),
    [[], [], ['wrong retained value']],
  )
})

test('rehearsal audit: a will is false if its connection goes on working, or has ended with DISCONNECT', (t) => {
  const online = [connects(0, 'lamp'), status(1, 'online 1')]
  const sleeps = (isClean: boolean) => [
    at(50, 'lamp', { saw: 'slept', isClean }),
    at(200, 'lamp', { saw: 'woke' }),
    connects(201, 'lamp'),
  ]
  t.deepEqual(judge([...online, ...reconnects(150, 'lamp'), status(100, 'offline')]), [])
  t.deepEqual(judge([...online, ...sleeps(false), status(51, 'offline')]), [])
  t.deepEqual(judge([...online, ...sleeps(true), status(51, 'offline')]), ['false will'])
  t.deepEqual(
    judge([...online, status(100, 'offline'), ...sends(120, 1, 'lamp'), ...reconnects(150, 'lamp')]),
    ['false will'],
  )
  t.deepEqual(judge([...online, ...reconnects(50, 'lamp'), status(52, 'online 2'), status(53, 'offline')]), [
    'false will',
  ])
})

test('rehearsal audit: a late answer to a message from before the will does not make it false', (t) => {
  const judged = (sentAt: number) =>
    judge([
      ...[connects(0, 'lamp'), status(1, 'online 1'), status(100, 'offline')],
      at(sentAt, 'lamp', { saw: 'sent', stream: 'state/lamp', n: 1 }),
      at(104, 'lamp', { saw: 'acknowledged', stream: 'state/lamp', n: 1 }),
      ...reconnects(105, 'lamp'),
    ])
  t.deepEqual([judged(95), judged(103)], [[], ['false will']])
})

test('rehearsal audit: in strict mode, a fault touches all clients if the other servers have dropped theirs too', (t) => {
  const will = [
    ...[connects(0, 'lamp'), status(1, 'online 1'), at(50, 'lamp', { saw: 'slept', isClean: true })],
    ...[status(51, 'offline'), at(200, 'lamp', { saw: 'woke' }), connects(201, 'lamp')],
  ]
  const dropped = [...will, connects(0, 'fan'), ...reconnects(50, 'fan')]
  const restart = (...clients: string[]) => [fault('restart', 45, 55, ...clients)]
  t.deepEqual(judge(dropped, restart(), true), ['1 false will: a DISCONNECT to a failed server'])
  t.deepEqual(judge(dropped, restart('fan'), true), ['false will'])
  t.deepEqual(judge(dropped, restart()), ['false will'])
  t.deepEqual(judge(will, restart(), true), ['false will'])
})

test('rehearsal audit: it names outdated retained values and stranded clients', (t) => {
  const lamp = [connects(0, 'lamp'), ...[1, 2].flatMap((n) => sends(n, n, 'lamp', 'state/lamp'))]
  const read = (state: string, status: string) =>
    at(9, 'alpha', { saw: 'retained', values: { 'dev/lamp/state': state, 'dev/lamp/status': status } })
  t.deepEqual(judge([...lamp, read('state/lamp 2', 'online 1')]), [])
  t.deepEqual(judge([...lamp, read('state/lamp 1', 'offline')]), [
    'wrong retained value',
    'wrong retained value',
  ])
  t.deepEqual(judge([...lamp, at(5, 'lamp', { saw: 'disconnected' })]), ['stranded'])
  t.deepEqual(judge([...lamp, sends(5, 3, 'lamp', 'state/lamp')[0]!]), ['stranded'])
})

test('rehearsal audit: an interruption belongs to the fault in which it began', (t) => {
  const seen = [...reader('bob'), ...sends(100, 1), gets(170.1, 'bob', 1)]
  const faults = [fault('kill', 10, 20), fault('pause', 99, 105), fault('kill', 160, 165)]
  const { interruptionsMs } = audit(seen, { faults, isStrict: false, retentionMs: 30_000 })
  t.deepEqual(
    interruptionsMs.map((waits) => waits.get('bob')),
    [undefined, 70_000, undefined],
  )
})
