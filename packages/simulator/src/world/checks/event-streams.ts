/** From its first event id on, an EventSource gets each message once and in order, however often it reconnects. */
import type { EventSourceClient } from '../processes/event-source-client.js'
import { isRoom } from '../processes/room-client.js'
import { entryKey, type ShadowLog } from './log-shadow.js'
import type { RoomRules } from './room-rules.js'
import type { Accuse } from './violation.js'

const guarantee = 'an event stream misses and repeats nothing'

/** For a run in which no applied entry was truncated. */
export function judgeEventStreams(
  { entries }: ShadowLog,
  sources: readonly EventSourceClient[],
  rules: RoomRules,
  accuse: Accuse,
): void {
  for (const { options, got, since, hasGap } of sources) {
    const messages = got.filter(({ past }) => past !== 'retained')
    const back = messages.find(({ index }, k) => index <= (messages[k - 1]?.index ?? 0))
    if (back !== undefined) accuse(guarantee, `${options.name} has got index ${back.index} again, or late`)
    if (since === undefined || hasGap) continue
    const had = new Set(messages.map(({ publisher, n }) => entryKey(publisher, n)))
    const missing = entries.findIndex(
      ({ topic, key }, k) =>
        k >= since.index &&
        isRoom(topic) &&
        !had.has(key) &&
        rules.verdictWithin(topic!, k + 1, Infinity) === 'allowed',
    )
    if (missing !== -1) accuse(guarantee, `${options.name} has not got index ${missing + 1}`)
  }
}
