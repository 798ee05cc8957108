/** Measures how long commits stop. It reads the servers' commit indexes, so that clients' own timeouts do not count. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { FleetWatch } from '../fleet/fleet-watch.js'

const lookEveryMs = 25

/** The longest time during which the highest commit index of these servers stood still, until `isOver`. */
export async function longestCommitGapMs(
  watch: Pick<FleetWatch, 'look'>,
  names: readonly string[],
  isOver: () => boolean,
): Promise<number> {
  let highest: number | undefined
  let advancedMs = performance.now()
  let longestMs = 0
  while (!isOver()) {
    const { servers } = await watch.look(names)
    const nowMs = performance.now()
    longestMs = Math.max(longestMs, nowMs - advancedMs)
    if (servers.length === names.length) {
      const commit = Math.max(...servers.map(({ log }) => log.commit))
      if (commit > (highest ?? commit)) advancedMs = nowMs
      highest = commit
    }
    await sleep(lookEveryMs)
  }
  return longestMs
}
