/**
 * Checks that after a partition longer than the log's retention, every server has the history and the retained messages
 * of both sides.
 */
import { ticksPerMs, type PolicyBody } from '@jwp/protocol'
import { keptFilter } from '../plan/with-long-split.js'
import type { ClientProcess } from '../processes/client-process.js'
import type { HistoryReader } from '../processes/history-reader.js'
import { Checker } from './checker.js'
import { entryKey, type ShadowLog } from './log-shadow.js'
import { keysOf, nameOf } from './page-spans.js'
import { jsonOf } from './read-bytes.js'
import { matchesTopic } from './topic-matching.js'

export class HistoryUnion extends Checker {
  readonly #published: string[] = []
  /** By topic, each publisher's last message. */
  readonly #last = new Map<string, Map<ClientProcess, string>>()

  published(client: ClientProcess, n: number): void {
    const topic = client.topicOf(n)
    if (topic === undefined || !matchesTopic(keptFilter, topic)) return
    const key = entryKey(client.publisher!, n)
    this.#published.push(key)
    this.#last.set(topic, (this.#last.get(topic) ?? new Map<ClientProcess, string>()).set(client, key))
  }

  /** @returns how many of the messages existed only in the history of the partition's losing side */
  judge(reader: HistoryReader, log: ShadowLog): number {
    const policy = this.#policyIn(log)
    if (policy === undefined) return 0
    // A partition can hold the policy back until the first messages have expired under the default age.
    const expiredUpTo = policy.timestamp - this.world.plan.limits!.retentionMs! * ticksPerMs
    const expired = new Set(log.entries.filter((it) => it.timestamp <= expiredUpTo).map(({ key }) => key))
    const due = this.#published.filter((key) => !expired.has(key))
    for (const walk of reader.walks) {
      if (walk.filter !== keptFilter) continue
      const had = new Set(keysOf(walk.pages))
      const lacking = due.filter((key) => !had.has(key))
      const gap = walk.pages.find(({ end }) => end.gap !== undefined)?.end.gap
      if (lacking.length > 0 || gap !== undefined)
        this.accuse(
          'history is the union of both sides',
          `${nameOf(walk)} at ${walk.at?.id ?? 'several servers'} lacks ${lacking.length} messages ` +
            `(${lacking.slice(0, 3).join(' ')}), gap: ${gap ?? 'none'}`,
        )
    }
    for (const [server, retained] of reader.retained)
      for (const [topic, last] of this.#last)
        if (![...last.values()].some((key) => retained.includes(key)))
          this.accuse(
            'retained messages are the union of both sides',
            `${server.id} lacks ${[...last.values()].join(' or ')} of ${topic}`,
          )
    return this.#published.filter((key) => !log.indexByKey.has(key)).length
  }

  /** The retention policy's entry. The fault that sets it may have found no server available. */
  #policyIn({ entries }: ShadowLog): ShadowLog['entries'][number] | undefined {
    return entries.find(
      ({ kind, body }) => kind === 'policy' && (jsonOf(body) as PolicyBody).filter === keptFilter,
    )
  }
}
