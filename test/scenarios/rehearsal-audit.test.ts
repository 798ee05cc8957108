/** The rehearsal's audit, with the allowances that both modes have. Times are in seconds here. */
import test from 'ava'
import { audit } from '../support/rehearsal/audit.js'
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
  stalls,
  status,
} from '../support/rehearsal/examples.js'
import type { Observation } from '../support/rehearsal/observations.js'

const atFailedServer = 'delayed: at most 30 s, at a server that has failed'
const afterOutage = 'delayed: until 30 s after an outage of its balancer or of all servers'
const jobOfEndedConnection = "repeated: a job, and its member's connection has ended"

for (const [mode, judge] of [
  ['strict mode', ignoringCauses(inStrictMode)],
  ['the available mode', ignoringCauses(inAvailableMode)],
] as const) {
  const title = (text: string): string => `rehearsal audit in ${mode}: ${text}`

  test(title('it names lost, repeated, reordered and invented messages'), (t) => {
    const start = [...reader('bob'), ...sends(100, 1), ...sends(101, 2)]
    const judged = (...numbers: number[]) =>
      judge([...start, ...numbers.map((n, k) => gets(102 + k, 'bob', n))])
    t.deepEqual(
      [judged(1, 2), judged(2), judged(1, 2, 1), judged(2, 1), judged(1, 2, 3)],
      [[], ['lost'], ['repeated'], ['reordered'], ['failure']],
    )
  })

  test(title('a delay of 20 minutes is a violation, whatever has failed'), (t) => {
    const late = [...reader('bob'), ...sends(100, 1), gets(1_300, 'bob', 1)]
    t.deepEqual(judge(late), ['delayed'])
    for (const each of [
      fault('kill-host', 99, 140, 'alpha'),
      fault('long-partition', 99, 140, 'alpha'),
      fault('restart-haproxy', 99, 104, 'haproxy'),
    ])
      t.deepEqual(judge(late, each), ['delayed'])
  })

  test(title('a client of a healthy server waits at most 10 s, and one of the failed server 30 s'), (t) => {
    const judged = (server: string, until: number) =>
      judge(
        [...reader('bob', server), ...sends(100, 1), gets(until, 'bob', 1)],
        fault('pause-host', 99, 140, 'alpha'),
      )
    t.deepEqual(
      [judged('beta', 110.1), judged('beta', 110.2), judged('alpha', 130.1), judged('alpha', 130.2)],
      [[], ['delayed'], [`1 ${atFailedServer}`], ['delayed']],
    )
  })

  test(title('acknowledgements and connections have the same bounds'), (t) => {
    const [sent] = sends(100, 1)
    const acknowledged = [
      connects(0, 'ann'),
      sent!,
      at(115, 'ann', { saw: 'acknowledged', stream: 'chat/ann', n: 1 }),
    ]
    for (const seen of [acknowledged, [connects(0, 'ann'), ...reconnects(100, 'ann', 'gamma', 115)]]) {
      t.deepEqual(judge(seen, fault('kill-host', 99, 140, 'beta')), ['delayed'])
      t.deepEqual(judge(seen, fault('kill-host', 99, 140, 'alpha')), [`1 ${atFailedServer}`])
    }
  })

  test(title('a client that has left the failed server is a client of a healthy one'), (t) => {
    const seen = [...reader('bob'), ...reconnects(101, 'bob', 'beta'), ...sends(105, 1), gets(120, 'bob', 1)]
    t.deepEqual(judge(seen, fault('kill', 100, 140, 'alpha')), ['delayed'])
  })

  test(title('a client of the failed server has left it once its resent messages are acknowledged'), (t) => {
    const message = (n: number, sent: number, acknowledged: number) => [
      at(sent, 'ann', { saw: 'sent', stream: 'chat/ann', n }),
      at(acknowledged, 'ann', { saw: 'acknowledged', stream: 'chat/ann', n }),
    ]
    const judged = (sent: number) =>
      judge(
        [
          connects(0, 'ann'),
          ...reconnects(101, 'ann', 'beta'),
          ...message(1, 100, 108),
          ...message(2, sent, 120),
        ],
        fault('kill', 100, 140, 'alpha'),
      )
    t.deepEqual([judged(107), judged(109)], [[`1 ${atFailedServer}`], ['delayed']])
  })

  test(title("the operator's list locates a client that does not know its server"), (t) => {
    const seen = [
      at(0, 'bob', { saw: 'connected' }),
      reader('bob')[1]!,
      ...sends(100, 1),
      gets(115, 'bob', 1),
    ]
    t.deepEqual(judge(seen, fault('pause', 99, 115, 'alpha', 'bob')), [`1 ${atFailedServer}`])
    t.deepEqual(judge(seen, fault('pause', 99, 115, 'alpha', 'eve')), ['delayed'])
  })

  test(title('a sleeping device does not wait, but one that wakes may land at the failed server'), (t) => {
    const asleep = [
      ...reader('bob', 'beta'),
      at(50, 'bob', { saw: 'slept', isClean: true }),
      at(200, 'bob', { saw: 'woke' }),
    ]
    const judged = (connected: number, faultFrom: number) =>
      judge(
        [...asleep, ...sends(100, 1), connects(connected, 'bob', 'beta'), gets(connected, 'bob', 1)],
        fault('pause', faultFrom, 215, 'alpha'),
      )
    t.deepEqual(
      [judged(201, 190), judged(215, 199), judged(215, 190)],
      [[], [`2 ${atFailedServer}`], ['delayed', 'delayed']],
    )
  })

  test(title("a balancer's outage delays only its own clients, and only until 30 s after its end"), (t) => {
    const judged = (balancer: string, until: number) =>
      judge(
        [connects(0, 'bob'), ...reconnects(100, 'bob', 'beta', until)],
        fault('restart', 100, 105, balancer),
      )
    t.deepEqual(
      [judged('haproxy', 135), judged('haproxy', 136), judged('nginx', 115)],
      [[`1 ${afterOutage}`], ['delayed'], ['delayed']],
    )
  })

  test(title('QoS 1 repeats once for each connection that ended before the acknowledgement'), (t) => {
    const judged = (mayRepeat: boolean, ended: number, copies: number) =>
      judge([
        ...[...reader('bob'), connects(0, 'ann'), ...reconnects(ended, 'ann')],
        at(100, 'ann', { saw: 'sent', stream: 'chat/ann', n: 1, mayRepeat }),
        at(103, 'ann', { saw: 'acknowledged', stream: 'chat/ann', n: 1 }),
        ...Array.from({ length: copies }, () => gets(103, 'bob', 1)),
      ])
    const resent = "1 repeated: QoS 1, and its publisher's connection ended before the acknowledgement"
    t.deepEqual(
      [
        judged(true, 101, 2),
        judged(true, 101, 3),
        judged(false, 101, 2),
        judged(true, 104, 2),
        judged(true, 90, 2),
      ],
      [[resent], ['repeated', resent], ['repeated'], ['repeated'], ['repeated']],
    )
  })

  test(title('a job runs twice only if the connection that brought it ended before confirming it'), (t) => {
    const once = [...members, ...sends(100, 1), gets(101, 'a', 1)]
    const again = gets(105, 'b', 1)
    t.deepEqual(judge(once), [])
    t.deepEqual(judge([...once, ...reconnects(102, 'a'), again]), [`1 ${jobOfEndedConnection}`])
    for (const others of [
      [],
      reconnects(102, 'b'),
      reconnects(150, 'a'),
      [...sends(104, 2), gets(104.5, 'a', 2), ...reconnects(104.6, 'a')],
    ])
      t.deepEqual(judge([...once, ...others, again]), ['repeated'])
  })

  test(title('a member may learn late that its connection has died with its host'), (t) => {
    const seen = [
      ...members,
      ...sends(100, 1),
      gets(101, 'a', 1),
      gets(105, 'b', 1),
      ...reconnects(117, 'a', 'beta'),
    ]
    t.deepEqual(judge(seen, fault('kill-host', 101.1, 140, 'alpha')), [`1 ${jobOfEndedConnection}`])
    t.deepEqual(judge(seen, fault('kill-host', 101.1, 140, 'gamma')), ['repeated'])
    t.deepEqual(judge(seen, fault('kill-host', 104, 140, 'alpha')), ['repeated'])
  })

  test(title('a will is false unless its connection has broken'), (t) => {
    const judged = (...more: Observation[]) => judge([...lampIsOnline, ...more])
    t.deepEqual(judged(...reconnects(100, 'lamp'), status(101, 'offline 1')), [])
    t.deepEqual(judged(...sleeps(50, 200, 'lamp', false), status(51, 'offline 1')), [])
    t.deepEqual(
      judged(...sleeps(50, 200, 'lamp', true), status(201, 'offline 3')),
      [],
      'an attempt without CONNACK',
    )
    t.deepEqual(judged(status(100, 'offline 1')), ['false will'])
    t.deepEqual(judged(...sleeps(50, 52, 'lamp', true), status(53, 'offline 1')), ['false will'])
    t.deepEqual(judged(...reconnects(50, 'lamp'), status(52, 'online 2'), status(53, 'offline 1')), [
      'false will',
    ])
  })

  test(title("a quiet device's will is false although its connection ends later"), (t) => {
    const seen = [...lampIsOnline, status(100, 'offline 1'), ...reconnects(115, 'lamp')]
    t.deepEqual(judge(seen), ['false will'])
    t.deepEqual(judge(seen, fault('kill-host', 101, 140, 'alpha')), ['false will'])
    t.deepEqual(judge(seen, fault('kill-host', 98, 140, 'beta')), ['false will'])
    t.deepEqual(judge(seen, fault('pause', 98, 115, 'alpha')), ['false will'])
    t.deepEqual(judge(seen, fault('kill-host', 98, 140, 'alpha')), [])
  })

  test(
    title('a will is dated by its timestamp, and a late answer from before it does not make it false'),
    (t) => {
      t.deepEqual(judge([...lampIsOnline, ...reconnects(115, 'lamp'), status(116, 'offline 1', 100)]), [
        'false will',
      ])
      const judged = (sentAt: number) =>
        judge([
          ...[...lampIsOnline, status(100, 'offline 1')],
          at(sentAt, 'lamp', { saw: 'sent', stream: 'state/lamp', n: 1 }),
          at(104, 'lamp', { saw: 'acknowledged', stream: 'state/lamp', n: 1 }),
          at(105, 'lamp', { saw: 'disconnected', lagMs: 4_000 }),
          connects(106, 'lamp', 'alpha', { attempt: 2 }),
        ])
      t.deepEqual([judged(95), judged(103)], [[], ['false will']])
    },
  )

  test(title('a DISCONNECT dies only with its own server or balancer, and never with nginx'), (t) => {
    const seen = [...lampIsOnline, ...sleeps(50, 200, 'lamp', true), status(60, 'offline 1')]
    for (const each of [
      fault('kill', 51, 55, 'alpha'),
      fault('kill-host', 35, 45, 'alpha'),
      fault('restart-haproxy', 50, 55, 'haproxy'),
    ])
      t.deepEqual(judge(seen, each), ['1 false will: the DISCONNECT died with its server or balancer'])
    for (const each of [
      fault('restart-nginx', 49, 55, 'nginx', 'lamp'),
      fault('restart-clock', 49, 55, 'no server'),
      fault('kill', 49, 55, 'beta'),
      fault('kill', 53, 65, 'alpha'),
      fault('pause', 35, 40, 'alpha'),
    ])
      t.deepEqual(judge(seen, each), ['false will'])
  })

  test(title('a restart of nginx excuses no loss'), (t) => {
    const quiet = [...reader('bob'), ...sends(10, 1), gets(11, 'bob', 1), ...sends(100, 2)]
    const seen = [...quiet, at(103, 'bob', { saw: 'gap' })]
    t.deepEqual(judge(seen, fault('restart-nginx', 99, 104, 'nginx', 'bob')), ['lost', 'gap'])
  })

  test(
    title('an absence beyond the retention allows a reported loss of the messages that expired in it'),
    (t) => {
      const judged = (sent: number, back: number, saw: 'gap' | 'new-session' | 'woke' = 'gap') =>
        judge([
          ...reader('bob'),
          ...sends(sent, 1),
          ...sleeps(100, back, 'bob', true),
          at(back + 1, 'bob', { saw }),
        ])
      const [lost, gap] = ['lost', 'gap'].map((kind) => `1 ${kind}: away for longer than the retention`)
      t.deepEqual(judged(101, 140), [lost, gap])
      t.deepEqual(
        [judged(50, 140), judged(120, 140)],
        [
          ['lost', gap],
          ['lost', gap],
        ],
      )
      t.deepEqual([judged(101, 125), judged(101, 140, 'woke')], [['lost', 'gap'], ['lost']])
      t.deepEqual(judged(101, 140, 'new-session'), ['lost', 'ended session'])
    },
  )

  test(title('nobody gets what a banned user sends, and no server keeps what was purged'), (t) => {
    const message = { stream: 'tenant/alpha', n: 1 }
    const judged = (sent: number, found: number, isStored: boolean) =>
      judge([
        ...[
          at(sent, 'tenant', { saw: 'sent', ...message, isUnwanted: true }),
          at(sent, 'tenant', { saw: 'acknowledged', ...message }),
        ],
        ...[at(100, 'operator', { saw: 'banned' }), at(102, 'operator', { saw: 'purged', beganMs: 101_000 })],
        ...[
          at(130, 'operator', { saw: 'unbanning' }),
          at(found, 'bob', { saw: 'unwanted', ...message, isStored }),
        ],
      ])
    t.deepEqual([judged(99, 120, false), judged(131, 140, true)], [[], []])
    t.deepEqual([judged(105, 140, false), judged(99, 120, true)], [['banned message'], ['purged message']])
  })
}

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
    ['state/lamp 1', 'state/lamp 2', ''].map((state) => inStrictMode([...abandoned, read(state)])),
    [[], [], ['wrong retained value']],
  )
})

test('rehearsal audit: it names outdated retained values, a wrong last view and stranded clients', (t) => {
  const lamp = [connects(0, 'lamp'), ...[1, 2].flatMap((n) => sends(n, n, 'lamp', 'state/lamp'))]
  const judged = (...more: Observation[]) => inStrictMode([...lamp, ...more])
  const read = (state: string, status: string) =>
    at(9, 'alpha', { saw: 'retained', values: { 'dev/lamp/state': state, 'dev/lamp/status': status } })
  t.deepEqual(judged(read('state/lamp 2', 'online 1')), [])
  t.deepEqual(judged(read('state/lamp 1', 'offline 1')), ['wrong retained value', 'wrong retained value'])
  const shows = (leaf: string, text: string) =>
    at(3, 'dashboard', { saw: 'shown', topic: `dev/lamp/${leaf}`, text })
  const views = (...numbers: number[]) =>
    judged(shows('status', 'online 1'), ...numbers.map((n) => shows('state', `state/lamp ${n}`)))
  t.deepEqual([views(1, 2), views(2, 1), views()], [[], ['wrong last view'], ['wrong last view']])
  t.deepEqual(judged(at(5, 'lamp', { saw: 'disconnected' })), ['dropped', 'stranded'])
  t.deepEqual(judged(sends(5, 3, 'lamp', 'state/lamp')[0]!), ['stranded'])
})

test('rehearsal audit: an interruption belongs to the fault in which it began', (t) => {
  const seen = [...reader('bob'), ...sends(100, 1), gets(170.1, 'bob', 1)]
  const faults = [
    fault('kill', 10, 20, 'beta'),
    fault('pause', 99, 105, 'beta'),
    fault('kill', 160, 165, 'beta'),
  ]
  const { interruptionsMs } = audit(seen, { faults, isStrict: false, retentionMs: 30_000 })
  t.deepEqual(
    interruptionsMs.map((waits) => waits.get('bob')),
    [undefined, 70_000, undefined],
  )
})

test('rehearsal audit: it reports the longest stall of each fault', (t) => {
  const faults = [fault('kill', 10, 20, 'alpha'), fault('kill', 100, 110, 'alpha')]
  t.deepEqual(audit(stalls(100, 2), { faults, isStrict: true, retentionMs: 30_000 }).stallsMs, [0, 2_000])
})
