/** Functions still accept the arguments of release fe26327, and return the same results. */
import { ClientCore, defaultClientLimits } from '@jwp/client/core'
import { defaultLeaseMs, maxLeaseMs, minLeaseMs } from '@jwp/clock-server/core'
import * as protocol from '@jwp/protocol'
import { faultMixes, peopleFaults } from '@jwp/simulator/world'
import { addressGroup, LineConnection, LockedByProcess, Relay } from '@jwp/transport'
import test from 'ava'

const publisher = protocol.asPublisherId('p')
const epoch = protocol.asEpoch('1@a')
const pending: protocol.PendingEntry[] = [1, 2, 4].map((n) => ({
  publisher,
  n,
  kind: 'activity',
  body: new Uint8Array(n).fill(n),
}))
const entries: protocol.LogEntry[] = pending.map((entry) => ({ ...entry, epoch, timestamp: 10 + entry.n }))

test("packLog and unpackLog still convert entries to and from the first release's column blocks", (t) => {
  const block = protocol.packLog(entries)
  t.deepEqual(block, {
    runs: [
      [publisher, 0, 1, 2],
      [publisher, 0, 4, 1],
    ],
    lengths: [1, 2, 4],
    bodies: Uint8Array.of(1, 2, 2, 4, 4, 4, 4),
    epochs: [[epoch, 3]],
    timestamps: [
      [11, 2],
      [14, 1],
    ],
  })
  t.deepEqual(protocol.unpackLog(block), entries)
  t.deepEqual(protocol.unpackPending(protocol.packPending(pending)), pending)
  t.deepEqual(protocol.unpackLog(protocol.packLog([])), [])
  const malformed = { instanceOf: protocol.MalformedBlock }
  t.throws(() => protocol.unpackLog(block, 2), malformed)
  for (const damage of [
    { lengths: [1, 2, 5] },
    { runs: [] },
    { epochs: [[epoch, 2 ** 40]] },
    { timestamps: 1 },
  ])
    t.throws(() => protocol.unpackLog({ ...block, ...damage }), malformed)
})

test('deprecated replication messages (LOG, UP) with an `entries` field still encode and decode, but servers reject them', (t) => {
  const log = { type: 'LOG', from: 1, commit: 0, ack: false, entries } as const
  for (const message of [log, { type: 'UP', batch: 1, entries: pending } as const]) {
    const raw = protocol.toWire(message)
    t.deepEqual<unknown, unknown>(protocol.fromWire(raw), message)
    t.throws(() => protocol.fromWire(raw, protocol.serverProtocolVersions), {
      instanceOf: protocol.MalformedMessage,
    })
  }
})

test("the protocol package's deprecated addressGroup returns the same results as its replacement", (t) => {
  for (const host of [
    '10.0.0.1',
    '::ffff:10.0.0.1',
    '::1',
    '2001:0DB8::7',
    '1:2:3:4:5:6:7:8',
    'fe80::1%eth0',
    '1::4:5:6:7:8',
  ])
    t.is(protocol.addressGroup(host), addressGroup(host))
})

test('renamed constants and members keep their values', (t) => {
  t.deepEqual([minLeaseMs, defaultLeaseMs, maxLeaseMs], [200, 1_000, 60_000])
  t.deepEqual([protocol.maxPlaceReigns, protocol.notInSuccession], [4, 1_000_000])
  t.deepEqual(peopleFaults, faultMixes.people)
  t.true(['hold', 'release'].every((name) => name in LineConnection.prototype) && 'hangUp' in Relay.prototype)
  t.like(new LockedByProcess(17, 'a.lock'), { pid: 17, message: 'process 17 holds a.lock' })
})

test('a ClientCore with the first release\'s options requests broadcasts, and still names its pause and resume effects "hold" and "release"', (t) => {
  const core = new ClientCore({
    seeds: [{ hostname: 'a', port: 1 }],
    username: 'anonymous',
    secret: undefined,
    ackLevel: 'logged',
    presence: false,
    seed: 1,
    limits: defaultClientLimits,
  })
  core.handle({ type: 'start' }, 0)
  const login = JSON.stringify(core.handle({ type: 'connected' }, 1))
  t.regex(login, /LOGIN/)
  t.notRegex(login, /"broadcasts":false/)
  const value = {
    command: 'LOGIN_SUCCESS',
    features: ['ack', 'resume'],
    session: 's',
    publisher: 'p',
    version: 1,
    expect: 1,
    at: 0,
    lineage: [],
  }
  core.handle({ type: 'command', value, bytes: 1 }, 2)
  t.true(core.isOnline)
  t.deepEqual(core.handle({ type: 'reading', paused: true }, 3), [{ type: 'hold' }])
  t.deepEqual(core.handle({ type: 'reading', paused: false }, 4), [{ type: 'release' }])
})
