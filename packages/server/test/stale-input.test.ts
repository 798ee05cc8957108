/** After a long stall, MQTT input waits until the server has applied what it missed. */
import test from 'ava'
import { Barrier } from '#dist/core/broker/common/barrier.js'
import type { Connection } from '#dist/core/protocols/mqtt/connection.js'
import type { MqttNeeds } from '#dist/core/protocols/mqtt/needs.js'
import { StaleInput } from '#dist/core/protocols/mqtt/stale-input.js'
import { publish } from './support/mqtt-fixture.js'
import { partial } from './support/partial.js'

/** A server whose stall ended at time 0. */
function wake(isStrict: boolean) {
  const [time, liveness] = [{ nowMs: 0 }, { longStallEndedMs: 0 }]
  const options = { timing: { decideWithinMs: 10_000 }, ...(isStrict && { strict: {} }) }
  const entries: ((index: number) => void)[] = []
  const ownEntries = { publish: (_kind: unknown, _body: unknown, applied?: never) => entries.push(applied!) }
  const barrier = new Barrier(partial({ time, liveness, options, ownEntries }))
  let handled = 0
  const needs = partial<MqttNeeds>({ time, liveness, options, barrier })
  const input = new StaleInput(needs, partial({}), (_, packets) => (handled += packets.length))
  return {
    liveness,
    entries,
    publishAt(nowMs: number): void {
      time.nowMs = nowMs
      input.receive(partial<Connection>({ session: {}, client: { hasEnded: false } }), [publish('a')])
    },
    handledAt(nowMs: number): number {
      time.nowMs = nowMs
      input.flush()
      return handled
    },
  }
}

test('in strict mode, a message waits for the catch-up, however late it is read and however long that takes', (t) => {
  const server = wake(true)
  server.publishAt(2_500)
  t.is(server.handledAt(9_000), 0)
  server.entries.shift()!(1)
  t.is(server.handledAt(9_000), 1)
  server.publishAt(9_000)
  t.is(server.handledAt(9_000), 2)
  t.is(server.entries.length, 0)
})

test('a catch-up that began before a second stall does not count', (t) => {
  const server = wake(true)
  server.publishAt(0)
  server.liveness.longStallEndedMs = 3_000
  server.entries.shift()!(1)
  t.is(server.handledAt(3_000), 0)
  server.entries.shift()!(2)
  t.is(server.handledAt(3_000), 1)
})

test('a catch-up whose entry is lost starts again', (t) => {
  const server = wake(true)
  server.publishAt(0)
  t.is(server.handledAt(10_000), 0)
  server.entries[1]!(1)
  t.is(server.handledAt(10_000), 1)
})

test('in the default mode, a message waits for at most 5 s', (t) => {
  const server = wake(false)
  server.publishAt(0)
  t.deepEqual([server.handledAt(4_999), server.handledAt(5_000)], [0, 1])
})
