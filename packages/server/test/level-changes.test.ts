/** When a root raises the feature level by itself. */
import test from 'ava'
import { LevelGate } from '#dist/core/replication/levels/level-gate.js'
import { partial } from './support/partial.js'

/**
 * Returns the time at which a new root with `--level newest` raises the feature level. All attached servers support
 * level 6.
 */
function raisedAtMs(oldest: number): number | undefined {
  const time = { nowMs: 0 }
  let atMs: number | undefined
  const changes = new LevelGate(
    partial({
      time,
      role: { isRoot: true },
      options: { limits: { level: 'newest' }, timing: { graceMs: 2_000 } },
      children: { treeSize: () => 2 },
      clusterLevel: { now: 1, inLog: 1 },
      supportedLevels: { newest: 6, oldest, whole: () => partial({ speaks: 6 }) },
      ownEntries: { publishJson: () => (atMs = time.nowMs) },
    }),
  )
  for (; time.nowMs < 10_000; time.nowMs += 500) changes.tick()
  return atMs
}

test('a new root waits for older servers to reattach before it raises the feature level', (t) => {
  t.is(raisedAtMs(1), 2_000)
  t.is(raisedAtMs(6), 0)
})
