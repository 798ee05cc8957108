/** Which servers' feature levels let them share a log, and the error when they cannot. */
import test from 'ava'
import {
  asPublisherId,
  entryKinds,
  EntryRun,
  levelNeededBy,
  levelOfKind,
  levelsOf,
  levelsTogether,
  newestLevel,
  whyApart,
  type EntryKind,
} from '@jwp/protocol'

const platform = { decodeUtf8: (bytes: Uint8Array) => new TextDecoder().decode(bytes) }
const run = (kind: EntryKind, body: string): EntryRun =>
  EntryRun.of({ publisher: asPublisherId('p'), n: 1, kind, body: new TextEncoder().encode(body) })

test('every entry kind has a feature level that this release supports', (t) => {
  for (const kind of entryKinds) t.true(levelOfKind[kind] >= 1 && levelOfKind[kind] <= newestLevel, kind)
})

test('reading a batch requires the highest feature level of its entries, and an entry that raises the feature level requires the new one', (t) => {
  t.is(levelNeededBy([], platform), 1)
  t.is(levelNeededBy([run('activity', 'x'), run('register', '{}')], platform), 1)
  t.is(levelNeededBy([run('activity', 'x'), run('level', '{"level":2}')], platform), 2)
  t.is(levelNeededBy([run('level', '{"level":9}')], platform), 9)
  // An entry of kind `level` needs at least feature level 2, even if its body names no valid level.
  for (const body of ['', '{"level":-1}', '{"level":"9"}', '7'])
    t.is(levelNeededBy([run('level', body)], platform), 2)
})

test('a tree supports only the feature level of its oldest servers, and lists those servers', (t) => {
  const old = levelsOf('b', { log: 1, speaks: 1 })
  t.deepEqual(old, { log: 1, speaks: 1, by: ['b'] })
  const now = levelsOf('a', { log: 1, speaks: newestLevel })
  t.deepEqual(levelsTogether(1, [now, now]), { log: 1, speaks: newestLevel })
  t.deepEqual(levelsTogether(1, [now, old, levelsOf('c', { log: 1, speaks: 1 }), old]), {
    log: 1,
    speaks: 1,
    by: ['b', 'c'],
  })
  const many = Array.from({ length: 20 }, (_, k) => levelsOf(`s${k}`, { log: 1, speaks: 1 }))
  t.is(levelsTogether(1, many).by?.length, 8)
})

test("two trees cannot merge while one of them cannot read the other's log", (t) => {
  const old = levelsOf('b', { log: 1, speaks: 1 })
  const raised = { log: 2, speaks: 2 }
  const waiting = { log: 1, speaks: 2 }
  const words =
    'a log at level 2 cannot go to b, which speaks level 1 only: install a newer version of JWP there'
  t.is(whyApart(raised, old), words)
  t.is(whyApart(old, raised), words)
  t.is(whyApart(waiting, old), undefined)
  t.is(whyApart(raised, waiting), undefined)
})
