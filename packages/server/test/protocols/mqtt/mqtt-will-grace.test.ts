/** The wills of devices whose only server shuts down, and restarts from its disk. */
import test from 'ava'
import { HistoryCore } from '../../support/history-core.js'
import { connect, subscribe } from '../../support/mqtt-fixture.js'

const device = (clientId: string, sessionExpirySeconds: number) => {
  const will = { topic: 't', payload: Buffer.from(clientId), qos: 1, retain: false, delaySeconds: 0 } as const
  return { clientId, sessionExpirySeconds, cleanStart: sessionExpirySeconds === 0, will }
}

for (const [kind, expirySeconds] of Object.entries({ clean: 0, persistent: 3_600 }))
  test(`after a long shutdown, devices with ${kind} sessions have the will grace period in which to return`, (t) => {
    const before = new HistoryCore()
    for (const id of ['returns', 'dies']) connect(before, device(id, expirySeconds))
    before.lone.turn({ type: 'leave' })
    const s = before.restarted(60_000)
    const reader = connect(s, { clientId: 'reader' }, subscribe(1))
    t.like(connect(s, device('returns', expirySeconds)).all[0], { type: 'connack', reason: 0 })
    s.lone.pass(5_000)
    t.deepEqual(reader.send(), [])
    s.lone.pass(30_000)
    t.deepEqual(reader.send(), ['dies q1'])
  })
