/**
 * Checks that a message which a server refused is never logged or delivered, despite reconnects and crashes. The
 * client's later messages must still complete, which shows that it has continued.
 */
import type { RoomClient } from '../processes/room-client.js'
import { Checker } from './checker.js'
import type { ShadowLog } from './log-shadow.js'
import { asciiOf } from './read-bytes.js'

export class Refusals extends Checker {
  /** The number of refused messages that were checked. */
  judged = 0

  judge({ entries }: ShadowLog, clients: readonly RoomClient[]): void {
    const refused = new Set(clients.flatMap((client) => [...client.refused]))
    if (refused.size === 0) return
    this.judged += refused.size
    for (const { options, heard } of clients)
      for (const text of heard)
        if (refused.has(text))
          this.accuse('rejected messages are not delivered', `${options.name} has heard "${text}"`)
    for (const { key, topic, body } of entries) {
      if (topic === undefined) continue
      const [, text = ''] = /"text":"([^"]*)"/.exec(asciiOf(body)) ?? []
      if (refused.has(text)) this.accuse('rejected messages are in no log', `${key} says "${text}"`)
    }
  }
}
