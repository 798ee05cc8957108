/** Logs that diverge at a restore from backup must never merge. */
import test from 'ava'
import { asEpoch, restoredApart, restoredTerm, type Lineage } from '@jwp/protocol'

const term = (name: string): Lineage[number][0] => asEpoch(`1.${name}`)
const restored = restoredTerm(3, '2026-01-01T00:00:00Z', 'a1')
const old: Lineage = [
  [term('a'), 10],
  [term('b'), 50],
]
const backup: Lineage = [
  [term('a'), 10],
  [term('b'), 20],
]
const anew: Lineage = [...backup, [restored, 21], [term('c'), 30]]

test('a log with entries after the backup cannot merge with the restored cluster, in either direction', (t) => {
  t.is(restoredApart(old, anew), '2026-01-01T00:00:00Z')
  t.is(restoredApart(anew, old), '2026-01-01T00:00:00Z')
})

test("a server can join a cluster restored from a backup if its log is a prefix of that cluster's log", (t) => {
  for (const part of [[], [[term('a'), 5]], backup, anew.slice(0, 3), anew] as Lineage[])
    t.is(restoredApart(part, anew), undefined)
})

test('two clusters restored from the same backup cannot merge', (t) => {
  const other: Lineage = [...backup, [restoredTerm(3, '2026-01-01T00:00:00Z', 'b2'), 21]]
  t.not(restoredApart(other, anew), undefined)
})

test('logs that diverged through a partition still merge, before or after a restore', (t) => {
  t.is(restoredApart([...backup, [term('x'), 60]], old), undefined)
  t.is(restoredApart([...anew, [term('x'), 60]], [...anew, [term('y'), 70]]), undefined)
  t.is(restoredApart([[term('z'), 9]], old), undefined)
})

test('a cluster that was restored twice cannot merge with either predecessor', (t) => {
  const again: Lineage = [...anew, [restoredTerm(9, 'later', 'c3'), 31]]
  t.is(restoredApart(again, old), '2026-01-01T00:00:00Z')
  t.is(restoredApart(again, [...anew.slice(0, 3), [term('c'), 99]]), 'later')
})
