/** From its first event id on, an EventSource gets each message once and in order, however often it reconnects. */
import type { EventSourceClient } from '../processes/event-source-client.js'
import { isRoom } from '../processes/room-client.js'
import { excuseOnEitherSide } from './forks.js'
import { entryKey, type ShadowLog } from './log-shadow.js'
import { expiredWithGap } from './missed.js'
import type { RoomRules } from './room-rules.js'
import { StreamChecker } from './stream-checker.js'

const guarantee = 'an event stream misses and repeats nothing'

export class EventStreams extends StreamChecker {
  judge(log: ShadowLog, rules: RoomRules): void {
    for (const source of this.world.eventSources) {
      this.#judgeOrder(source)
      this.#judgeCompleteness(source, log, rules)
    }
  }

  /**
   * Checks that server-sent events arrive in log order. The order may restart if the client reconnects to a server
   * whose log has diverged. That server may not know the term in the client's last event id, and then starts the stream
   * over.
   */
  #judgeOrder({ options: { name }, got, resumptions }: EventSourceClient): void {
    const forks = this.run.forks.seenBy(name)
    const restarts = resumptions
      .filter(
        ({ cursor }) =>
          this.run.forks.at(cursor) !== undefined ||
          forks.some(({ first, last }) => cursor.index >= first && cursor.index <= last),
      )
      .map(({ count }) => count)
    let highest = 0
    for (const [k, { publisher, n, index, past }] of got.entries()) {
      if (restarts.includes(k)) highest = 0
      if (past === 'retained' || excuseOnEitherSide(forks, entryKey(publisher, n), index) !== undefined)
        continue
      if (index <= highest) return this.accuse(guarantee, `${name} has got index ${index} again, or late`)
      highest = index
    }
  }

  #judgeCompleteness(
    { options: { name }, got, since, lastGapMs }: EventSourceClient,
    { entries }: ShadowLog,
    rules: RoomRules,
  ): void {
    const excuses = this.excusesOf(name, lastGapMs !== undefined)
    const messages = got.filter(({ past }) => past !== 'retained')
    if (since === undefined) return
    const had = new Set(messages.map(({ publisher, n }) => entryKey(publisher, n)))
    const counter = this.run.coverage.of(guarantee, 'messages')
    for (let index = this.startOf(since) + 1; index <= entries.length; index++) {
      const { topic, key } = entries[index - 1]!
      if (!isRoom(topic) || rules.verdictWithin(topic!, index, Infinity) !== 'allowed') continue
      // A stream that reconnects during its replay is told that messages were lost, but not which. So excuse any
      // message that had expired by the last such notice.
      const isExpired =
        lastGapMs !== undefined && this.run.retention.isBeyondLimits(key, this.elapsedAt(lastGapMs))
      if (counter.checksUnless(isExpired ? expiredWithGap : excuses.of(key, index)) && !had.has(key))
        return this.accuse(guarantee, `${name} has not got index ${index}`)
    }
  }
}
