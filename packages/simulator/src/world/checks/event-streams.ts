/** From its first event id on, an EventSource gets each message once and in order, however often it reconnects. */
import type { EventSourceClient } from '../processes/event-source-client.js'
import { isRoom } from '../processes/room-client.js'
import { entryKey, type ShadowLog } from './log-shadow.js'
import { expiredWithGap } from './missed.js'
import type { RoomRules } from './room-rules.js'
import { StreamChecker } from './stream-checker.js'

const guarantee = 'an event stream misses and repeats nothing'

export class EventStreams extends StreamChecker {
  judge(log: ShadowLog, rules: RoomRules): void {
    for (const source of this.world.eventSources) this.#judgeSource(source, log, rules)
  }

  #judgeSource(
    { options: { name }, got, since, lastGapMs }: EventSourceClient,
    { entries }: ShadowLog,
    rules: RoomRules,
  ): void {
    const excuses = this.excusesOf(name, lastGapMs !== undefined)
    const messages = got.filter(({ past }) => past !== 'retained')
    const ordered = messages.filter(
      ({ publisher, n, index }) => excuses.byFork(entryKey(publisher, n), index) === undefined,
    )
    const back = ordered.find(({ index }, k) => index <= (ordered[k - 1]?.index ?? 0))
    if (back !== undefined) this.accuse(guarantee, `${name} has got index ${back.index} again, or late`)
    if (since === undefined) return
    const had = new Set(messages.map(({ publisher, n }) => entryKey(publisher, n)))
    const counter = this.run.coverage.of(guarantee, 'messages')
    for (let index = this.startOf(since) + 1; index <= entries.length; index++) {
      const { topic, key } = entries[index - 1]!
      if (!isRoom(topic) || rules.verdictWithin(topic!, index, Infinity) !== 'allowed') continue
      // A stream that resumes within its history learns of a loss without its range.
      const isExpired =
        lastGapMs !== undefined && this.run.retention.isBeyondLimits(key, this.elapsedAt(lastGapMs))
      if (counter.checksUnless(isExpired ? expiredWithGap : excuses.of(key, index)) && !had.has(key))
        return this.accuse(guarantee, `${name} has not got index ${index}`)
    }
  }
}
