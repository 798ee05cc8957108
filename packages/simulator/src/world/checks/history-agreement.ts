/**
 * Checks that all servers return the same history once the cluster has recovered. A message that one server returns
 * must be in every page that covers its timestamp, whichever server served the page or issued its cursor. Pages that
 * report a gap, and messages that may have expired, are exempt.
 */
import type { Page, Walk } from '../processes/history-reader.js'
import { Checker } from './checker.js'
import { entryKey } from './log-shadow.js'
import { keysOf, nameOf, spansOf } from './page-spans.js'
import { matchesTopic } from './topic-matching.js'

interface Sighting {
  readonly topic: string
  readonly timestamp: number
  readonly page: Page
}

export class HistoryAgreement extends Checker {
  /**
   * @param mayHaveExpired whether a byte or count limit may have removed the message. If the limit was lifted later,
   * only some servers may have enforced it
   * @param exceedsCount whether the message is beyond its topic's count limit. A server that lacks newer messages
   * cannot know that, and may still return it
   * @returns how many messages had to be in a page because another server had them
   */
  judge(
    walks: readonly Walk[],
    publishedMs: ReadonlyMap<string, number>,
    mayHaveExpired: (key: string, topic: string) => boolean,
    exceedsCount: (key: string, topic: string) => boolean,
  ): number {
    const sightings = this.#sightingsIn(walks)
    let compared = 0
    for (const walk of walks) {
      const had = new Set(keysOf(walk.pages))
      for (const { page, low, high } of spansOf(walk)) {
        if (page.end.gap !== undefined) continue
        for (const [key, { topic, timestamp, page: other }] of sightings) {
          if (timestamp < low || timestamp > high || !matchesTopic(walk.filter, topic)) continue
          if (page.atMs - (publishedMs.get(key) ?? 0) >= this.#shortestAgeMs(topic)) continue
          if (other.server !== page.server) compared++
          if (had.has(key) || mayHaveExpired(key, topic)) continue
          if (other.hasHole && exceedsCount(key, topic)) continue
          this.accuse(
            walk.at === undefined ? 'a cursor continues at any server' : 'all servers agree on history',
            `${nameOf(walk)} at ${page.server.id} lacks ${key} of ${topic}, which ${other.server.id} has`,
          )
          break
        }
      }
    }
    return compared
  }

  #sightingsIn(walks: readonly Walk[]): Map<string, Sighting> {
    const sightings = new Map<string, Sighting>()
    for (const page of walks.flatMap(({ pages }) => pages))
      for (const { publisher, n, topic, timestamp } of page.messages) {
        const key = entryKey(publisher!, n!)
        if (this.run.shadow.loggedAgain.has(key)) continue
        const first = sightings.get(key)
        if (first === undefined) sightings.set(key, { topic: topic!, timestamp: timestamp!, page })
        else if (first.timestamp !== timestamp)
          this.accuse(
            'all servers agree on history',
            `${key} has ${first.timestamp} at ${first.page.server.id} and ${timestamp} at ${page.server.id}`,
          )
      }
    return sightings
  }

  /**
   * The shortest age limit that was ever set for this topic. Even one that was lifted counts, since servers expire
   * messages independently, and some may have enforced it.
   */
  #shortestAgeMs(topic: string): number {
    const { faults, limits } = this.world.plan
    const ages = faults.flatMap((fault) =>
      fault.kind === 'retention' && fault.change.does === 'set' && matchesTopic(fault.change.filter, topic)
        ? [fault.change.limits.ageMs ?? Infinity]
        : [],
    )
    return Math.min(limits!.retentionMs!, ...ages)
  }
}
