/**
 * A change of a room member may wait in a queue for any time, while the member goes on at another server. So a server
 * that attaches withdraws the queued changes, and their servers decide again from the current table.
 */
import { EntryRun, metaOf } from '@jwp/protocol'
import { isMemberTopic, mayRetain, uniformRuns } from '@jwp/protocol/internal'
import type { CommonParts } from '../common/parts.js'

const nothing = new Uint8Array(0)

export function withdrawStaleChanges({ queue, platform }: CommonParts): void {
  for (const run of uniformRuns(queue.all().filter(mayRetain))) {
    if (run.retain === undefined || !isMemberTopic(run.topic!)) continue
    for (let k = 0; k < run.count; k++) {
      const { publisher, n, body } = run.pendingAt(k)
      // A change of a server's own row cannot be stale: it has no effect once the member has moved.
      if (metaOf(body, platform).replaces?.[0] === publisher) continue
      queue.replace([EntryRun.of({ publisher, n, kind: 'barrier', body: nothing })])
    }
  }
}
