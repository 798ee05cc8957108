/**
 * Checks message traces: a server reports the steps in the right order, and for the message that is at that log
 * position.
 */
import type { Passage, TraceWord } from '@jwp/server/core'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'
import { entryKey, type ShadowLog } from './log-shadow.js'

export class MessageTraces extends Checker implements Observer {
  readonly #records: { readonly by: string; readonly passage: Passage }[] = []
  /** The number of trace records whose message is in the final log. */
  judged = 0

  serverTraces(server: ServerProcess, word: TraceWord): void {
    if (word.says === 'begins') return
    this.#records.push({ by: server.id, passage: word })
    const { arrived, loggedMs, committedMs, deliveredMs, index } = word
    const steps = [arrived?.atMs, loggedMs, committedMs, deliveredMs].filter((atMs) => atMs !== undefined)
    if (steps.some((atMs, k) => atMs < (steps[k - 1] ?? 0)))
      this.accuse('trace steps are reported in order', `${server.id} tells of ${index}: ${steps.join(' ')}`)
    const { applied } = server.core.inspect()
    if (deliveredMs !== undefined && index > applied)
      this.accuse('messages traced as delivered are applied', `${server.id} tells of ${index} at ${applied}`)
  }

  /** Call after the cluster has converged. */
  judge({ entries }: ShadowLog): void {
    for (const { by, passage } of this.#records) {
      const { epoch, index, publisher, n, timestamp } = passage
      const entry = entries[index - 1]
      if (entry?.epoch !== epoch) continue
      this.judged++
      if (entry.key !== entryKey(publisher, n) || entry.timestamp !== timestamp)
        this.accuse(
          'what is traced is in the log',
          `${by} tells of ${publisher} ${n} at ${index}: ${entry.key} is there`,
        )
    }
  }
}
