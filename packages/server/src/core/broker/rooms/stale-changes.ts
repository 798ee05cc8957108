/**
 * A room member's change may stay queued indefinitely, while the member continues at another server. A server that
 * attaches therefore withdraws the queued changes, and their origin servers decide again from the current table.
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
      // Keep a change that replaces its own server's row: it has no effect anyway once the member has moved to another
      // server.
      if (metaOf(body, platform).replaces?.[0] === publisher) continue
      queue.replace([EntryRun.of({ publisher, n, kind: 'barrier', body: nothing })])
    }
  }
}
