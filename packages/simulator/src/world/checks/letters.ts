/**
 * What is published to an inbox comes to its owner, once, and to nobody else. The owner is known by the topic, and by
 * nothing that servers say.
 */
import { isInbox, type RoomClient } from '../processes/room-client.js'
import { Checker } from './checker.js'
import type { ShadowLog } from './log-shadow.js'

export class Letters extends Checker {
  /** Those that some client had to get. */
  judged = 0

  /** @param isOneHistory nothing was cut: then who has passed a place is done with it */
  judge({ entries }: ShadowLog, readers: readonly RoomClient[], isOneHistory: boolean): void {
    const owners = new Map<string, string>()
    for (const { key, topic } of entries) if (isInbox(topic)) owners.set(key, topic!.split('/')[1]!)
    for (const { options, session, got, inboxSince, hasGap } of readers) {
      const had = new Set<string>()
      for (const { key } of got) {
        const owner = owners.get(key)
        if (owner === undefined) continue
        if (owner !== session) this.accuse('inboxes are private', `${options.name} has got ${key}`)
        if (had.has(key))
          this.accuse('inbox messages are delivered once', `${options.name} has got ${key} again`)
        had.add(key)
      }
      if (!isOneHistory || hasGap || inboxSince === undefined) continue
      for (const { key } of entries.slice(inboxSince.index)) {
        if (owners.get(key) !== session) continue
        this.judged++
        if (!had.has(key)) this.accuse('inbox messages are delivered', `${options.name} has not got ${key}`)
      }
    }
  }
}
