import {
  clockMessageFromWire,
  clockMessageToWire,
  MalformedMessage,
  packClockMessage,
  speaksPackedClock,
  type ClockMessage,
} from '@jwp/protocol'
import test from 'ava'
import * as fc from 'fast-check'
import { mutated } from './support/mutate.js'

const messages: readonly ClockMessage[] = [
  { type: 'TIME', nonce: 1, count: 5, atLeast: 7 },
  { type: 'GRANT', nonce: 1, start: 2 ** 52, count: 5 },
  { type: 'TIME_REFUSED', nonce: 0, info: 'too far ahead' },
  { type: 'NOT_LEADER', nonce: 2 },
]

for (const message of messages) {
  test(`${message.type} survives a round trip through the clock protocol`, (t) => {
    t.deepEqual(clockMessageFromWire(structuredClone(clockMessageToWire(message))), message)
  })

  test(`a corrupted ${message.type} is either rejected or still well-formed`, async (t) => {
    await fc.assert(
      fc.property(mutated(clockMessageToWire(message)), (raw) => {
        try {
          t.deepEqual(Object.keys(clockMessageFromWire(raw)).sort(), Object.keys(message).sort())
        } catch (error) {
          if (!(error instanceof MalformedMessage)) throw error
        }
      }),
      { numRuns: 500 },
    )
  })
}

for (const message of messages) {
  if (message.type !== 'TIME' && message.type !== 'GRANT') continue
  test(`a packed ${message.type} survives a round trip, and corrupted bytes are rejected`, (t) => {
    const bytes = packClockMessage(message).toBytes()
    t.deepEqual(clockMessageFromWire(bytes), message)
    const spoilt = [bytes.subarray(0, 24), Uint8Array.of(...bytes, 0), Uint8Array.of(3, ...bytes.subarray(1))]
    for (const raw of [...spoilt, new Uint8Array(0), new Uint8Array(25).fill(255)])
      t.throws(() => clockMessageFromWire(raw), { instanceOf: MalformedMessage })
  })
}

test("requests are packed once a clock has answered with version 2, and answers use the request's format", (t) => {
  const grant = { type: 'GRANT', nonce: 1, start: 5, count: 1 } as const
  t.true(speaksPackedClock(clockMessageToWire(grant)))
  t.false(speaksPackedClock(clockMessageToWire({ type: 'TIME', nonce: 1, count: 1, atLeast: 0 })))
  t.true(speaksPackedClock(packClockMessage(grant).toBytes()))
})

test('a value that is not a clock message throws MalformedMessage', (t) => {
  for (const raw of [undefined, null, 3, 'TIME', {}, { type: 'ACK' }, { type: 'constructor' }]) {
    t.throws(() => clockMessageFromWire(raw), { instanceOf: MalformedMessage })
  }
})

test("NOT_LEADER can carry the leader's address, which is validated", (t) => {
  const message: ClockMessage = { type: 'NOT_LEADER', nonce: 2, leader: { host: 'beta', port: 3779 } }
  t.deepEqual(clockMessageFromWire(structuredClone(clockMessageToWire(message))), message)
  for (const leader of [5, {}, { host: 'x' }, { host: 'x', port: 0 }, { host: 'x'.repeat(300), port: 1 }])
    t.throws(() => clockMessageFromWire({ ...message, version: 2, leader }), { instanceOf: MalformedMessage })
})
