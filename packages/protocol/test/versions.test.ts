/** Protocol version negotiation, and the errors when there is no common version. */
import { readFileSync } from 'node:fs'
import {
  clockMessageFromWire,
  clockMessageToWire,
  ForeignVersion,
  fromWire,
  highestInCommon,
  noVersionInCommon,
  serverProtocolVersions,
  softwareVersion,
  toWire,
  versionRangeFrom,
  versionSpoken,
  type VersionRange,
} from '@jwp/protocol'
import test from 'ava'

test('peers agree on the highest protocol version in common, if there is one', (t) => {
  const cases: readonly (readonly [VersionRange, VersionRange, number | undefined])[] = [
    [[1, 1], [1, 1], 1],
    [[1, 3], [2, 5], 3],
    [[2, 5], [1, 3], 3],
    [[1, 9], [4, 4], 4],
    [[1, 2], [3, 4], undefined],
    [[3, 4], [1, 2], undefined],
  ]
  for (const [ours, theirs, spoken] of cases) t.is(highestInCommon(ours, theirs), spoken)
  t.is(versionSpoken({ type: 'STATUS', secret: 'x', versions: [2, 7] }, [1, 3]), 3)
  t.is(versionSpoken({ type: 'REFUSE', why: 'busy', version: 2 }, [1, 3]), 2)
  t.is(versionSpoken({ type: 'HELD', batch: 1 }, [1, 3]), undefined)
})

test('an invalid version range is parsed as undefined', (t) => {
  for (const value of [undefined, null, 'one', -1, 1.5, [], [1], [2, 1], [1, 2, 3], [1, '2'], {}])
    t.is(versionRangeFrom(value), undefined)
  t.deepEqual(versionRangeFrom(3), [3, 3])
  t.deepEqual(versionRangeFrom([1, 3]), [1, 3])
})

test('only the versions and the secret are read from a first message in an unsupported version', (t) => {
  for (const type of ['AUTHENTICATE', 'PROBE', 'OFFER', 'STATUS']) {
    t.deepEqual(fromWire({ type, secret: 's', lineage: 'as it will be in version 9', versions: [8, 9] }), {
      type: 'FOREIGN',
      versions: [8, 9],
      secret: 's',
    })
    t.deepEqual(fromWire({ type, secret: 's' }), { type: 'FOREIGN', versions: undefined, secret: 's' })
    t.deepEqual(fromWire({ type, secret: 7 }), { type: 'FOREIGN', versions: undefined, secret: '' })
  }
  for (const type of ['AUTHENTICATION_SUCCESS', 'REFUSE', 'PROBE_RESULT', 'OFFER_RESULT', 'STATUS_RESULT']) {
    t.deepEqual(fromWire({ type, why: 'rooted' }), { type: 'FOREIGN', versions: undefined })
    t.deepEqual(fromWire({ type, version: 9 }), { type: 'FOREIGN', versions: [9, 9] })
  }
})

test('AUTHENTICATION_FAIL with versions is read as a version mismatch, and otherwise as a plain refusal', (t) => {
  const info = 'no protocol version in common'
  t.deepEqual(fromWire({ type: 'AUTHENTICATION_FAIL', info, versions: [8, 9] }), {
    type: 'FOREIGN',
    versions: [8, 9],
  })
  t.deepEqual(fromWire({ type: 'AUTHENTICATION_FAIL', info: 'wrong secret' }), {
    type: 'AUTHENTICATION_FAIL',
    info: 'wrong secret',
  })
})

test("only a link's first message lists the supported protocol versions, and only its answer has the agreed one", (t) => {
  t.like(toWire({ type: 'STATUS', secret: 's' }), { versions: serverProtocolVersions })
  t.like(toWire({ type: 'REFUSE', why: 'busy' }, 1), { version: 1 })
  t.deepEqual(toWire({ type: 'LOST' }), { type: 'LOST' })
})

test('a version mismatch between server and clock gives an error that names both sides', (t) => {
  const question = { type: 'TIME', nonce: 1, count: 1, atLeast: 0 } as const
  t.throws(() => clockMessageFromWire(question), {
    instanceOf: ForeignVersion,
    message: noVersionInCommon('this clock', [2, 2], 'the server', undefined),
  })
  const grant = { type: 'GRANT', nonce: 1, start: 5, count: 1 } as const
  t.throws(() => clockMessageFromWire({ ...grant, version: 3 }), {
    instanceOf: ForeignVersion,
    message: 'no protocol version in common: this server speaks version 2, the clock version 3',
  })
  for (const message of [question, grant])
    t.deepEqual(clockMessageFromWire(clockMessageToWire(message)), message)
  const refusal = { type: 'TIME_REFUSED', nonce: 0, info: 'words are understood in every version' } as const
  t.deepEqual(clockMessageFromWire(refusal), refusal)
})

test("softwareVersion matches the packages' versions", (t) => {
  const folder = new URL('../../../', import.meta.url)
  for (const name of ['protocol', 'server', 'clock-server', 'client', 'cli', 'transport', 'simulator']) {
    const { version } = JSON.parse(readFileSync(new URL(`${name}/package.json`, folder), 'utf8')) as {
      version: string
    }
    t.is(version, softwareVersion, name)
  }
})
