/**
 * Who subscribes late gets what was said before, as far back as it has asked, and then what is new: each message once,
 * in the order of the log, with none missing between the two. It also gets the last retained message of each topic.
 * Worked out from the log that all servers have in the end and from what the program has asked; servers and library are
 * not believed in anything but where it began.
 */
import { timestampAtUnixMs } from '@jwp/protocol'
import type { LateDelivery, LateSubscription } from '../processes/late-subscriptions.js'
import { isRoom, type RoomClient } from '../processes/room-client.js'
import type { ShadowLog } from './log-shadow.js'
import type { RoomRules } from './room-rules.js'
import { takes } from './takes.js'
import type { Accuse } from './violation.js'

type Entries = ShadowLog['entries']
type Begun = LateSubscription & { readonly since: { readonly index: number } }

export class PastDelivery {
  readonly #isLogCut: () => boolean
  readonly #accuse: Accuse
  /** Messages of the past that some subscription had to get. */
  replayed = 0
  retained = 0

  /** @param isLogCut servers drop what is old */
  constructor(isLogCut: () => boolean, accuse: Accuse) {
    this.#isLogCut = isLogCut
    this.#accuse = accuse
  }

  /** @param isOneHistory nothing was cut: then a message has one place */
  judge(
    { entries }: ShadowLog,
    readers: readonly RoomClient[],
    rules: RoomRules,
    isOneHistory: boolean,
  ): void {
    for (const reader of readers)
      for (const each of reader.late.all) {
        const { options, hasGap, isPastCut } = reader
        const name = `${options.name} in its subscription ${each.number} to ${each.filters.join(' ')}`
        this.#judgeOnce(name, each.got)
        if (!isOneHistory || hasGap || isPastCut || !hasSince(each)) continue
        // What is dropped while a reader gets the past is told at the end of it: a server that dies before has told
        // nobody.
        if (each.asked === 1 || !this.#isLogCut()) this.#judgeOrder(name, each, reader, entries, rules)
        this.#judgeRetained(name, each, entries, rules)
      }
  }

  /**
   * Delivery without duplicates is guaranteed within the retention. After a gap the program drops its retained values
   * and gets the current ones, so each gap permits one more copy of a message, marked as retained.
   */
  #judgeOnce(name: string, got: readonly LateDelivery[]): void {
    /** For each delivered message, the number of gaps that its copies account for. */
    const had = new Map<string, number>()
    let isNew = false
    for (const { key, past, gaps } of got) {
      const accounted = had.get(key) ?? 0
      if (past === 'retained' && accounted < gaps) {
        had.set(key, accounted + 1)
        continue
      }
      if (had.has(key)) this.#accuse('late subscribers get each message once', `${name} has got ${key} again`)
      // What its server did not have yet, and the program had, may come among what is new; its order is judged below.
      if (past === 'retained' && isNew)
        this.#accuse('history precedes live messages', `${name} has got ${key} after what is new`)
      had.set(key, gaps)
      isNew ||= past === undefined
    }
  }

  #judgeOrder(name: string, late: Begun, reader: RoomClient, entries: Entries, rules: RoomRules): void {
    const had = new Set(late.got.filter(({ past }) => past !== 'retained').map(({ key }) => key))
    const replayedBefore = late.begunBefore ?? Infinity
    let wasReplayedWhileRulesChanged = false as boolean
    const isDue = (index: number): boolean => {
      const { topic, key } = entries[index - 1]!
      if (!isRoom(topic) || !isTaken(late, topic!)) return false
      // History is read by the current ACLs alone; a second server replays what the first would have sent as new.
      const mayBeReplayed = index <= late.since.index || (late.asked > 1 && index <= replayedBefore)
      if (!mayBeReplayed && rules.forbiddenAt.has(index)) return false
      const from = mayBeReplayed ? late.since.index : index
      const passed = index <= late.since.index ? 0 : reader.orderedWhenPassing(index)
      const verdict = rules.verdictWithin(topic!, from, Math.max(passed, mayBeReplayed ? replayedBefore : 0))
      wasReplayedWhileRulesChanged ||= verdict === 'changed' && index <= late.since.index
      return verdict === 'changed' ? had.has(key) : verdict === 'allowed'
    }
    let due: string[] = []
    let dueBefore = 0
    for (let index = firstOf(late, entries, isDue); index <= entries.length; index++) {
      if (!isDue(index)) continue
      due.push(entries[index - 1]!.key)
      if (index > late.since.index) continue
      dueBefore++
      this.replayed++
    }
    let came = late.got.filter(({ past }) => past !== 'retained').map(({ key }) => key)
    // The last so many are those that are kept: nobody is told whether there were more.
    // Nor by which ACLs they were counted.
    if ((this.#isLogCut() || wasReplayedWhileRulesChanged) && late.from !== undefined && 'last' in late.from)
      due = due.slice(due.includes(came[0] ?? '') ? due.indexOf(came[0]!) : dueBefore)
    // Another server may not be as far yet, and begins with what comes there next.
    if (late.asked > 1) came = came.slice(Math.max(0, came.indexOf(due[0] ?? '')))
    // Who has ended it need not have got the rest.
    if (late.hasEnded) due.length = Math.min(due.length, came.length)
    const k = due.findIndex((key, place) => came[place] !== key)
    if (k === -1 && came.length === due.length) return
    const place = k === -1 ? due.length : k
    this.#accuse(
      'late subscribers get all requested history, in order',
      `${name} from ${JSON.stringify(late.from)}, which began at ${late.since.index}, has got ${came[place] ?? 'nothing'} where ${due[place] ?? 'nothing'} was due, after ${place} others`,
    )
  }

  #judgeRetained(name: string, late: Begun, entries: Entries, rules: RoomRules): void {
    const { since, begunBefore, hasEnded, got } = late
    if (begunBefore === undefined) return
    // What was ordered before it had got all may have been there already when the server looked at what is retained.
    const last = new Map<string, number>()
    const replacedEarly = new Set<string>()
    let haveRulesChanged = false
    for (const [k, { topic, retain, kind }] of entries.entries()) {
      const index = k + 1
      if (index > Math.max(begunBefore, since.index)) break
      if (index > since.index && (kind === 'access' || kind === 'rule')) haveRulesChanged = true
      if (retain === undefined || !isRoom(topic) || !isTaken(late, topic!)) continue
      if (index > since.index) replacedEarly.add(topic!)
      else if (retain === 'clear') last.delete(topic!)
      else last.set(topic!, index)
    }
    const had = new Map(got.map(({ key, past }) => [key, past]))
    const due = new Set([...last.values()].map((index) => entries[index - 1]!.key))
    for (const { key, past } of got)
      if (past === 'retained' && !due.has(key) && late.asked === 1)
        this.#accuse('a retained message is the last of its topic', `${name} has got ${key}`)
    if (haveRulesChanged) return
    for (const [topic, index] of last) {
      const { key } = entries[index - 1]!
      if (rules.isForbidden(topic, since.index)) {
        if (had.get(key) === 'retained')
          this.#accuse('ACLs are enforced on delivery', `${name} has got ${key} of ${topic}, as retained`)
      } else if (!replacedEarly.has(topic) && !hasEnded) {
        this.retained++
        if (!had.has(key))
          this.#accuse(
            'late subscribers get retained messages',
            `${name} has not got ${key} of ${topic} at ${index}`,
          )
      }
    }
  }
}

const hasSince = (late: LateSubscription): late is Begun => late.since !== undefined

const isTaken = ({ filters }: LateSubscription, topic: string): boolean =>
  filters.some((filter) => takes(filter, topic))

/** The first place from which on it has asked for what it takes. */
function firstOf({ from, since }: Begun, entries: Entries, isDue: (index: number) => boolean): number {
  if (from === undefined) return since.index + 1
  if ('time' in from) {
    const start = timestampAtUnixMs(from.time)
    const first = entries.findIndex(({ timestamp }) => timestamp >= start)
    return first === -1 ? since.index + 1 : Math.min(first, since.index) + 1
  }
  if (!('last' in from)) return Math.min(from.index, since.index) + 1
  let first = since.index + 1
  for (let left = from.last; left > 0 && first > 1;) if (isDue(--first)) left--
  return first
}
