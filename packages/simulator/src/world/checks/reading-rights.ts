/**
 * Checks that subscribers get no message that the ACLs denied when it was logged. They must get every other message,
 * unless a later ACL change denied it before it could be delivered.
 */
import { isRoom, type RoomClient } from '../processes/room-client.js'
import type { ShadowLog } from './log-shadow.js'
import type { RoomRules } from './room-rules.js'
import { StreamChecker } from './stream-checker.js'

const deniedApart = 'an abandoned branch had denied the topic before the delivery'

export class ReadingRightsChecker extends StreamChecker {
  /** How many messages were checked for being delivered (`allowed`), and for being withheld (`forbidden`). */
  allowed = 0
  forbidden = 0

  judge(log: ShadowLog, readers: readonly RoomClient[], rules: RoomRules): void {
    const { forbiddenAt } = rules
    for (const reader of readers) {
      const { name } = reader.options
      for (const complaint of reader.complaints)
        this.accuse('subscribers get no unexpected errors', `${name}: ${complaint}`)
      if (reader.isScreenedOut && !this.run.precondition.isFoundedApart)
        this.accuse('subscribers get no unexpected errors', `${name} was screened out of the only cluster`)
      for (const { key, epoch, index } of reader.got)
        if (forbiddenAt.has(index) && log.entries[index - 1]!.epoch === epoch)
          this.accuse('ACLs are enforced on delivery', `${name} has got ${key} at ${index}`)
      this.#judgeAllowed(log, reader, rules)
    }
  }

  #judgeAllowed(log: ShadowLog, reader: RoomClient, rules: RoomRules): void {
    const { options, got, since } = reader
    if (since === undefined) return
    const excuses = this.excusesOf(options.name, reader.hasGap)
    const counter = this.run.coverage.of('a subscriber gets exactly what the ACLs permit', 'messages')
    const had = new Map<string, number>()
    for (const { key } of got) had.set(key, (had.get(key) ?? 0) + 1)
    for (let index = this.startOf(since) + 1; index <= log.entries.length; index++) {
      const { topic, key } = log.entries[index - 1]!
      if (!isRoom(topic)) continue
      const isDeniedApart =
        !had.has(key) && rules.wasDeniedApart(index, reader.orderedWhenFirstPassing(index))
      if (!counter.checksUnless(excuses.of(key, index) ?? (isDeniedApart ? deniedApart : undefined))) continue
      const isWithheld =
        !had.has(key) && rules.verdictWithin(topic!, index, reader.orderedWhenPassing(index)) === 'changed'
      const expected = rules.forbiddenAt.has(index) || isWithheld ? 0 : 1
      if (expected === 0) this.forbidden++
      else this.allowed++
      if ((had.get(key) ?? 0) !== expected)
        this.accuse(
          'subscribers get permitted messages once',
          `${options.name} has got ${key} of ${topic} at ${index} ${had.get(key) ?? 0} times, not ${expected}`,
        )
    }
  }
}
