/** When the root gives up the MQTT connections of a server that has left the tree. */
import test from 'ava'
import { asEpoch, asPublisherId } from '@jwp/protocol'
import { PersistentSessions } from '#dist/core/broker/persistent/persistent-sessions.js'
import { SessionDeadlines } from '#dist/core/broker/persistent/session-deadlines.js'
import { platform } from './support/make-core.js'
import { partial } from './support/partial.js'

/** @returns when the session was ended */
function lossOf(silentUntilMs: number, expiredSessions = 0): number {
  const time = { nowMs: 0 }
  const persistent = new PersistentSessions(partial({ platform, time, onConnected: () => undefined }))
  const log = (kind: 'session' | 'gone', value: object, n: number): void => {
    const body = platform.encodeUtf8(JSON.stringify(value))
    persistent.apply(
      { kind, body, n, publisher: asPublisherId('b#1'), epoch: asEpoch('1.a'), timestamp: n },
      n,
    )
  }
  const connect = { does: 'connect', stamp: 1, isClean: true, username: 'u', clientId: 'c', expiryMs: 1 }
  const expired = Array.from({ length: expiredSessions }, (_, k) => [
    { ...connect, key: `e${k}` },
    { does: 'end', key: `e${k}`, stamp: 1, expiryMs: 1, keepsWill: false },
  ])
  log('session', [...expired.flat(), { ...connect, key: 'k' }], 1)
  log('gone', { server: 'b#1' }, 2)
  let isLost = false
  const deadlines = new SessionDeadlines(
    partial({
      ...{
        time,
        role: { isRoot: true },
        self: { publisher: asPublisherId('a#1') },
        log: { lastTimestamp: 0 },
      },
      wallClock: { hybridMs: Infinity },
      droppedBacklogs: { expire: () => undefined },
      persistent,
      directory: { banOf: () => undefined },
      amendments: { deletedOf: () => [] },
      options: { timing: { willGraceMs: 10_000 }, limits: { backlogMs: 1 } },
      children: { treeSize: () => 2 },
      isolation: { isSilent: () => time.nowMs < silentUntilMs },
      sessionOperations: {
        committed: 0,
        flush: () => undefined,
        add: (it) => ((isLost ||= 'does' in it && it.does === 'lose'), { n: 0 }),
      },
    }),
  )
  for (deadlines.tick(); !isLost && time.nowMs < 60_000; deadlines.tick())
    time.nowMs = deadlines.nextDeadlineMs()!
  return time.nowMs
}

test('a dead server gets one grace, and a silent one three', (t) => {
  t.deepEqual([lossOf(1_000), lossOf(Infinity)], [10_000, 30_000])
})

test('a server that returns from silence has time to say that it lives', (t) => {
  for (const returnMs of [9_900, 15_000]) t.true(lossOf(returnMs) >= returnMs + 4_000)
})

test('a mass expiry does not delay the loss of other sessions', (t) => {
  t.is(lossOf(1_000, 300), 10_000)
})
