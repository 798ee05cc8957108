/** What `jwp doctor` says about lost messages. */
import test from 'ava'
import { asServerName, type LossStatus } from '@jwp/protocol'
import { backlogFindings } from '#dist/actions/doctor/backlog-findings.js'
import { historyFindings, lossFindings } from '#dist/actions/doctor/loss-findings.js'

const found = (...losses: LossStatus[]) => lossFindings({ name: asServerName('a'), losses })

test('jwp doctor reports a message loss for 30 days, with its cause and a remedy', (t) => {
  const loss = { kind: 'pending', cause: 'backlog-bytes', count: 7 }
  t.deepEqual(found({ ...loss, agoMs: 180_000 }, { ...loss, agoMs: 30 * 86_400_000 }), [
    {
      kind: 'risk',
      what: 'a dropped up to 7 messages that a backlog, session or group waited for, most recently 3 minutes ago: a backlog exceeded --backlog-bytes',
      next: 'raise --backlog-bytes, or consume faster',
    },
  ])
})

test("jwp doctor still reports Friday's loss on Monday", (t) => {
  const [finding] = found({ kind: 'pending', cause: 'backlog-age', count: 20, agoMs: 66 * 3_600_000 })
  t.regex(finding!.what, /20 messages .* most recently 2 days ago/)
})

test('jwp doctor reports a backlog near a limit and dead letters once, however many servers see them', (t) => {
  const near = { kind: 'mqtt-session', limit: 'age', value: 30 * 86_400_000, name: 'lamp', messages: 20 }
  const reportOf = (count: number) => ({
    backlogs: { nearLimit: [{ ...near, backlogs: count }], deadLetters: [{ group: 'mailer', count }] },
  })
  const findings = backlogFindings([reportOf(3), {}, reportOf(2)])
  t.deepEqual(
    findings.map(({ what }) => what),
    [
      'the MQTT session lamp may soon lose 20 messages: its backlog is near the limit of 30d, like 2 other backlogs',
      'the group mailer has 3 dead letters, which will expire after --backlog-age',
    ],
  )
  t.regex(findings[0]!.next, /raise --backlog-age$/)
  t.regex(findings[1]!.next, /jwp groups retry mailer/)
})

test('jwp doctor shows unknown loss kinds and causes from a newer server', (t) => {
  const [{ what } = { what: '' }] = found({ kind: 'constructor', cause: 'new', count: 2, agoMs: 0 })
  t.is(what, 'a lost 2 messages, most recently just now: new')
})

test('jwp doctor warns of low disk space before the history stops growing, and reports an error once backlogs are at risk', (t) => {
  const withFree = (free: number) => {
    const disk = { free, floor: 100, reserve: 10 }
    const history = { bytes: 0, messages: 0, capacity: 0, toCopy: 0, missing: 0, disk }
    return historyFindings({ name: asServerName('a'), history }).map(({ kind, what }) => `${kind}: ${what}`)
  }
  t.deepEqual([200, 199, 99, 9].map(withFree), [
    [],
    ['risk: the disk of a has 199 B free: the history stops growing at --history-min-free (100 B)'],
    ['risk: the disk of a has 99 B free: below --history-min-free (100 B), new history replaces the oldest'],
    ['wrong: the disk of a has 9 B free: backlogs, MQTT sessions and groups can lose messages'],
  ])
})
