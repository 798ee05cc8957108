/** After a long stall, MQTT input waits until the server has applied what it missed. */
import test from 'ava'
import { Barrier } from '#dist/core/broker/common/barrier.js'
import type { Connection } from '#dist/core/protocols/mqtt/connection.js'
import type { MqttNeeds } from '#dist/core/protocols/mqtt/needs.js'
import { StaleInput } from '#dist/core/protocols/mqtt/stale-input.js'
import { disconnect, publish } from '../../support/mqtt-fixture.js'
import { partial } from '../../support/partial.js'

const connect = () =>
  partial<Connection>({ session: {}, client: { hasEnded: false }, socketClosed: () => false })

/** A server whose stall ended at time 0. */
function wake(isStrict: boolean) {
  const time = { nowMs: 0 }
  const liveness = { longStallEndedMs: 0 }
  const options = { timing: { decideWithinMs: 10_000 } }
  const mode = { strict: isStrict ? ({ availability: { service: 'on' } } as const) : undefined }
  const entries: ((index: number) => void)[] = []
  const ownEntries = { publish: (_kind: unknown, _body: unknown, applied?: never) => entries.push(applied!) }
  const barrier = new Barrier(partial({ time, liveness, options, ownEntries, mode: {} }))
  let handled = 0
  const paused = new Set<unknown>()
  const readFlow = { pause: paused.add.bind(paused), resume: paused.delete.bind(paused) }
  const removed: unknown[] = []
  const sessions = { remove: (_: unknown, departure: unknown) => removed.push(departure) }
  const needs = partial<MqttNeeds>({ time, liveness, options, mode, barrier, readFlow, sessions })
  const input = new StaleInput(needs, partial({}), (_, packets) => (handled += packets.length))
  return {
    liveness,
    entries,
    input,
    paused,
    removed,
    publishAt(nowMs: number): void {
      time.nowMs = nowMs
      input.receive(connect(), [publish('a')])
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

test('in strict mode, messages wait for the catch-up although DISCONNECT follows and the socket closes', (t) => {
  const server = wake(true)
  const connection = connect()
  server.input.receive(connection, [publish('a', 1), disconnect])
  t.true(server.input.isEnding(connection))
  t.true(server.input.socketClosed(connection, { isReset: true }))
  t.deepEqual([server.handledAt(9_000), server.removed], [0, []])
  server.entries.shift()!(1)
  t.deepEqual([server.handledAt(9_000), server.removed], [2, [{ isReset: true }]])
})

test('in strict mode, a closed socket’s messages wait for the catch-up, and only those at QoS 0 are handled', (t) => {
  const server = wake(true)
  const connection = connect()
  server.input.receive(connection, [publish('a', 0), publish('b', 1)])
  t.false(server.input.isEnding(connection))
  t.true(server.input.socketClosed(connection, {}))
  t.is(server.handledAt(0), 0)
  server.entries.shift()!(1)
  t.deepEqual([server.handledAt(0), server.removed], [1, [{}]])
})

test('in strict mode, a client is not read while more than 16 MiB wait for the catch-up', (t) => {
  const server = wake(true)
  const connection = connect()
  const large = publish('a', 0, { payload: new Uint8Array(1_048_576) })
  server.input.receive(connection, Array(15).fill(large))
  t.is(server.paused.size, 0)
  server.input.receive(connection, [large])
  t.deepEqual([server.handledAt(1_000), server.paused.size], [0, 1])
  server.entries.shift()!(1)
  t.deepEqual([server.handledAt(1_000), server.paused.size], [16, 0])
})

test('in the available mode, DISCONNECT ends the wait', (t) => {
  const server = wake(false)
  server.input.receive(connect(), [publish('a'), disconnect])
  t.is(server.handledAt(0), 2)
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

test('in the available mode, a message waits for at most 5 s', (t) => {
  const server = wake(false)
  server.publishAt(0)
  t.deepEqual([server.handledAt(4_999), server.handledAt(5_000)], [0, 1])
})
