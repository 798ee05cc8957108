/**
 * Checks that an inbox message reaches its owner once, and no other client. The owner is derived from the topic,
 * independently of the servers.
 */
import { isInbox, type RoomClient } from '../processes/room-client.js'
import type { ShadowLog } from './log-shadow.js'
import { StreamChecker } from './stream-checker.js'

export class InboxDelivery extends StreamChecker {
  /** The number of inbox messages whose delivery was checked. */
  judged = 0

  judge({ entries }: ShadowLog, readers: readonly RoomClient[]): void {
    const owners = new Map<string, string>()
    for (const { key, topic } of entries) if (isInbox(topic)) owners.set(key, topic!.split('/')[1]!)
    for (const { options, session, got, inboxSince, hasGap, sessions } of readers) {
      const had = new Set<string>()
      for (const { key } of got) {
        const owner = owners.get(key)
        if (owner === undefined) continue
        if (owner !== session) this.accuse('inboxes are private', `${options.name} has got ${key}`)
        if (had.has(key))
          this.accuse('inbox messages are delivered once', `${options.name} has got ${key} again`)
        had.add(key)
      }
      if (inboxSince === undefined) continue
      const excuses = this.excusesOf(options.name, hasGap)
      const counter = this.run.coverage.of('an inbox message reaches its owner', 'messages')
      for (let index = this.startOf(inboxSince) + 1; index <= entries.length; index++) {
        const { key } = entries[index - 1]!
        if (owners.get(key) !== session) continue
        if (!counter.checksUnless(sessions > 1 ? "the inbox's session had ended" : excuses.of(key, index)))
          continue
        this.judged++
        if (!had.has(key)) this.accuse('inbox messages are delivered', `${options.name} has not got ${key}`)
      }
    }
  }
}
