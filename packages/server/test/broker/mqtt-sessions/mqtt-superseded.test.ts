/** Which messages of a replaced MQTT connection a strict root discards, and that their server acknowledges none. */
import { asPublisherId, EntryRun, type LogRun } from '@jwp/protocol'
import test from 'ava'
import { MessageCodec } from '#dist/core/broker/common/message-codec.js'
import { LateMessages } from '#dist/core/broker/mqtt-sessions/late-messages.js'
import type { SessionRow } from '#dist/core/broker/mqtt-sessions/rows.js'
import { SupersededConnections } from '#dist/core/broker/mqtt-sessions/superseded-connections.js'
import { SessionOwnership, takenOver } from '#dist/core/protocols/mqtt/session-ownership.js'
import { nodePlatform } from '#dist/shell/common/platform.js'
import { partial } from '../../support/partial.js'

const home = asPublisherId('home')
const row = partial<SessionRow>({ home, stamp: 7, clientId: 'lamp' })
const platform = nodePlatform
const codec = new MessageCodec(platform)

const bodyWith = (meta: object) => codec.buildRaw({ username: 'lamp' }, Buffer.from('on'), meta)!
const messageOf = (session: string, stamp: number) =>
  partial<LogRun>({
    kind: 'activity',
    count: 1,
    bodyAt: () => bodyWith({ qos: 1, session, origin: [stamp] }),
  })

function root() {
  const superseded = new SupersededConnections(platform)
  const unapplied: LogRun[] = []
  const log = {
    get last() {
      return unapplied.length
    },
    runsBetween: (from: number, to: number) => unapplied.slice(from - 1, to).values() as never,
  }
  const needs = {
    platform,
    persistent: { superseded },
    mode: { strict: { promotedTerm: 1 } },
    outbox: { report() {} },
  }
  const late = new LateMessages(partial({ ...needs, log, commit: { applied: 0 } }))
  const discards = (meta: object = { qos: 1, session: 'key', origin: [7, 1, 2] }) => {
    const run = EntryRun.of({ publisher: home, n: 5, kind: 'activity', body: bodyWith(meta), topic: 'state' })
    return late.nextOf(run).kind === 'barrier'
  }
  const overtake = () => {
    superseded.connected('key', 9)
    superseded.published(messageOf('key', 9))
  }
  return { superseded, discards, overtake, unapplied }
}

test('a replaced connection’s messages are discarded until its server has logged its end', (t) => {
  const { superseded, discards, overtake } = root()
  t.false(discards())
  superseded.add('key', row)
  overtake()
  t.true(discards())
  superseded.ended(home, 'key', 7)
  t.false(discards())
})

test('a replaced connection’s messages are kept until the next connection has a message in the log', (t) => {
  const { superseded, discards, unapplied } = root()
  superseded.add('key', row)
  superseded.connected('key', 9)
  superseded.published(messageOf('other', 9))
  unapplied.push(messageOf('key', 7))
  t.false(discards())
  unapplied.push(messageOf('key', 9))
  t.true(discards())
})

test('a replaced connection’s messages are discarded once its client has connected twice', (t) => {
  const { superseded, discards } = root()
  superseded.add('key', row)
  for (const stamp of [9, 11]) superseded.connected('key', stamp)
  t.true(discards())
})

test('wills, QoS 0 messages and the messages of other connections are kept', (t) => {
  const { superseded, discards, overtake } = root()
  superseded.add('key', row)
  overtake()
  t.true(discards({ qos: 2, session: 'key', origin: [7] }))
  t.true(discards({ qos: 2, session: 'key', stamp: 7, receipt: [1, 2] }))
  t.false(discards({ qos: 1, session: 'key', stamp: 7 }))
  t.false(discards({ qos: 0, session: 'key', origin: [7] }))
  t.false(discards({ qos: 2, session: 'key', origin: [8] }))
  t.false(discards({ qos: 2, session: 'other', origin: [7] }))
})

test('a connection that the root has ended keeps its messages if it rejoins before its client connects again', (t) => {
  for (const rejoins of [false, true]) {
    const { superseded, discards, overtake } = root()
    superseded.add('key', row)
    t.false(discards())
    if (rejoins) superseded.rejoined(home, 'key')
    overtake()
    t.is(discards(), !rejoins)
  }
})

test('a lost connection closes instead of rejoining if a newer one has come and gone, or may have', (t) => {
  const verdict = (hasNewer: boolean, isAfterSnapshot: boolean) => {
    const superseded = new SupersededConnections(platform)
    superseded.add('key', row)
    if (hasNewer) superseded.connected('key', 9)
    const needs = {
      persistent: { sessions: new Map(), superseded },
      time: { nowMs: 0 },
      sessionOperations: { committed: 0, add: () => ({ n: 1 }) },
    }
    const ownership = new SessionOwnership(partial(needs), partial({}), partial({ key: 'key', stamp: 7 }))
    ownership.isLost = true
    return ownership.check(partial({}), isAfterSnapshot)
  }
  t.is(verdict(false, false), 'open')
  t.is(verdict(true, false), takenOver)
  t.is(typeof verdict(false, true), 'object')
})

test('the list of replaced connections is bounded', (t) => {
  const superseded = new SupersededConnections(platform)
  for (let k = 0; k <= 50_000; k++) {
    superseded.add(`key-${k}`, row)
    superseded.connected(`key-${k}`, 9)
  }
  t.deepEqual([superseded.has('key-0', 7), superseded.has('key-1', 7)], [false, true])
  for (let k = 0; k < 128; k++) superseded.heard(partial({ publisher: `server-${k}` }))
  t.is(superseded.at(home), undefined)
})
