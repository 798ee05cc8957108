/**
 * Checks that a late subscriber gets the history that it requested and then live messages: each once, in log order, and
 * with no gap between the two. It must also get each topic's retained message. Expectations come from the final log and
 * the request; the servers and the library are trusted only for the subscription's start position.
 */
import { timestampAtUnixMs } from '@jwp/protocol'
import type { LateDelivery, LateSubscription } from '../processes/late-subscriptions.js'
import { isRoom, type RoomClient } from '../processes/room-client.js'
import type { Fork, Position } from './forks.js'
import { entryKey, type ShadowLog } from './log-shadow.js'
import { jsonOf } from './read-bytes.js'
import type { RoomRules } from './room-rules.js'
import { StreamChecker } from './stream-checker.js'
import { matchesTopic } from './topic-matching.js'

type Entries = ShadowLog['entries']
type Begun = LateSubscription & { readonly since: { readonly index: number } }

/** The first line of a `retained` entry. */
interface Restored {
  readonly topic: string
  readonly from?: { readonly publisher: string; readonly n: number }
}

export class PastDelivery extends StreamChecker {
  /** The number of replayed messages whose delivery was checked. */
  replayed = 0
  retained = 0

  judge(log: ShadowLog, readers: readonly RoomClient[], rules: RoomRules): void {
    const retained = this.run.coverage.of('a new subscription gets the retained messages', 'subscriptions')
    for (const reader of readers)
      for (const each of reader.late.all) {
        const name = `${reader.options.name} in its subscription ${each.number} to ${each.filters.join(' ')}`
        this.#judgeOnce(name, each.got)
        if (!hasSince(each)) continue
        const fork = this.#forkAtStart(each, reader)
        this.#judgeOrder(name, each, reader, log, rules)
        if (each.begunBefore !== undefined && retained.checksUnless(fork?.excuse))
          this.#judgeRetained(name, each, log.entries, rules)
      }
  }

  /** The abandoned log branch from which this subscription's replayed or retained messages may have come, if any. */
  #forkAtStart({ since, asked, askedMs, begunMs = Infinity }: Begun, reader: RoomClient): Fork | undefined {
    const { forks } = this.run
    return (
      forks.at(since) ??
      forks
        .seenBy(reader.options.name)
        .find(
          ({ fromMs, toMs }) =>
            asked > 1 && fromMs <= this.elapsedAt(begunMs) && toMs >= this.elapsedAt(askedMs),
        )
    )
  }

  /** Why a message may be missing from this subscription, or be out of order in it. */
  #excusesFor(
    late: Begun,
    reader: RoomClient,
    { indexByKey }: ShadowLog,
  ): (key: string) => string | undefined {
    const { forks, retention } = this.run
    const { from, since, asked, begunBefore = Infinity, begunMs = Infinity } = late
    const excuses = this.excusesOf(reader.options.name, reader.hasGap)
    const fork =
      this.#forkAtStart(late, reader) ??
      (from !== undefined && 'index' in from ? forks.at(from as Position) : undefined)
    // A replay may omit expired messages if it reported the loss, or was interrupted before its end, where the report
    // comes. A replay of the `last` N needs no report, since it counts only stored messages.
    const mayBeCut =
      reader.isPastCut || asked > 1 || late.begunMs === undefined || (from !== undefined && 'last' in from)
    return (key) => {
      const index = indexByKey.get(key)
      const isPast = index !== undefined && index <= (asked > 1 ? begunBefore : since.index)
      if (fork !== undefined && (isPast || (index ?? 0) <= fork.last)) return fork.excuse
      if (isPast && mayBeCut && retention.isBeyondLimits(key, this.elapsedAt(begunMs)))
        return 'the message had outlived the retention before the replay'
      return isPast && asked === 1 ? undefined : excuses.of(key, index)
    }
  }

  /**
   * Checks that a subscription gets no duplicates. There is one exception: when a client is told that it has missed
   * messages (a gap), it fetches the current retained messages again. So each gap permits one more copy of a message,
   * marked as retained.
   */
  #judgeOnce(name: string, got: readonly LateDelivery[]): void {
    /** For each delivered message, how many of the reported gaps can no longer justify another copy of it. */
    const had = new Map<string, number>()
    let isNew = false
    for (const { key, past, gaps } of got) {
      const accounted = had.get(key) ?? 0
      if (past === 'retained' && accounted < gaps) {
        had.set(key, accounted + 1)
        continue
      }
      if (had.has(key)) this.accuse('late subscribers get each message once', `${name} has got ${key} again`)
      // Only retained messages must precede live ones. A replayed message may come later if the server lagged behind
      // the client; `#judgeOrder` checks its order.
      if (past === 'retained' && isNew)
        this.accuse('history precedes live messages', `${name} has got ${key} after what is new`)
      had.set(key, gaps)
      isNew ||= past === undefined
    }
  }

  #judgeOrder(name: string, late: Begun, reader: RoomClient, log: ShadowLog, rules: RoomRules): void {
    const { entries } = log
    const excuseOf = this.#excusesFor(late, reader, log)
    const counter = this.run.coverage.of('a replay is complete and in order', 'messages')
    const had = new Set(late.got.filter(({ past }) => past !== 'retained').map(({ key }) => key))
    const replayedBefore = late.begunBefore ?? Infinity
    // An index of an abandoned branch says nothing about the ACLs at that index of the final log.
    const start = this.startOf(late.since)
    let wasReplayedWhileRulesChanged = false as boolean
    const isDue = (index: number): boolean => {
      const { topic, key } = entries[index - 1]!
      if (!isRoom(topic) || !isSubscribedTo(late, topic!)) return false
      // Replays are filtered only by the current ACLs. After a failover, the new server replays messages that the old
      // one would have sent live.
      const mayBeReplayed = index <= start || (late.asked > 1 && index <= replayedBefore)
      if (!mayBeReplayed && rules.forbiddenAt.has(index)) return false
      const from = mayBeReplayed ? start : index
      // After a reconnect, the repeated replay ends at the client's log position, and the remaining messages arrive
      // live. So any ACL change logged before the client reached such a message may apply to it.
      const passed = index <= start && late.asked === 1 ? 0 : reader.orderedWhenPassing(index)
      const verdict = rules.verdictWithin(topic!, from, Math.max(passed, mayBeReplayed ? replayedBefore : 0))
      wasReplayedWhileRulesChanged ||= verdict === 'changed' && index <= start
      if (!had.has(key) && passed > 0 && rules.wasDeniedApart(index, reader.orderedWhenFirstPassing(index)))
        return false
      return verdict === 'changed' ? had.has(key) : verdict === 'allowed'
    }
    const origin = this.run.forks.at(late.since)
    const first = origin?.first ?? firstOf(late, entries, isDue)
    let due: string[] = []
    let dueBefore = 0
    for (let index = first; index <= entries.length; index++) {
      if (!isDue(index)) continue
      const { key } = entries[index - 1]!
      const excuse = excuseOf(key)
      if (!late.hasEnded || had.has(key)) counter.checksUnless(excuse)
      if (excuse !== undefined) continue
      due.push(key)
      if (index > start) continue
      dueBefore++
      this.replayed++
    }
    // A client that has moved between two unrelated logs reads the second from its start.
    const unrelated = this.run.forks.seenBy(reader.options.name).filter((fork) => fork.first === 1)
    let came = late.got
      .filter(
        ({ key, index }) =>
          late.from !== undefined || due.includes(key) || unrelated.every(({ last }) => index > last),
      )
      .filter(({ key, past }) => past !== 'retained' && excuseOf(key) === undefined)
      // Ignore unexpected deliveries from an abandoned log branch. A separately founded cluster logs resent messages as
      // new, even those that precede the subscription in the final log.
      .filter((each) => this.run.forks.at(each) === undefined || due.includes(each.key))
      .map(({ key }) => key)
    // If the ACLs changed during a replay of the last N messages, it is unknown which messages the server counted.
    // Accept the first one delivered as the start.
    if (wasReplayedWhileRulesChanged && late.from !== undefined && 'last' in late.from)
      due = due.slice(due.includes(came[0] ?? '') ? due.indexOf(came[0]!) : dueBefore)
    // After a reconnect, the new server may lag, and then starts the subscription earlier.
    if (late.asked > 1)
      came =
        due.length > 0
          ? came.slice(Math.max(0, came.indexOf(due[0]!)))
          : came.filter((key) => (log.indexByKey.get(key) ?? Infinity) >= first)
    // A subscription that was ended need not have received the remaining messages.
    if (late.hasEnded) due.length = Math.min(due.length, came.length)
    const k = due.findIndex((key, place) => came[place] !== key)
    if (k === -1 && came.length === due.length) return
    const place = k === -1 ? due.length : k
    this.accuse(
      'late subscribers get all requested history, in order',
      `${name} from ${JSON.stringify(late.from)}, which began at ${late.since.index}, has got ${came[place] ?? 'nothing'} where ${due[place] ?? 'nothing'} was due, after ${place} others`,
    )
  }

  #judgeRetained(name: string, late: Begun, entries: Entries, rules: RoomRules): void {
    const { since, begunBefore, hasEnded, got } = late
    if (begunBefore === undefined) return
    // A message logged before the replay finished may have replaced a retained value before the server read it.
    const last = new Map<string, number>()
    const replacedEarly = new Set<string>()
    /** Values that a merge restored during the replay. They are never delivered live, so they come as retained. */
    const restored = new Set<string>()
    let haveRulesChanged = false
    for (const [k, { topic, retain, kind, body }] of entries.entries()) {
      const index = k + 1
      if (index > Math.max(begunBefore, since.index)) break
      if (index > since.index && (kind === 'access' || kind === 'rule')) haveRulesChanged = true
      if (index > since.index && kind === 'retained') {
        const { topic, from } = jsonOf(body.subarray(0, body.indexOf(0x0a))) as Restored
        if (from !== undefined && isSubscribedTo(late, topic)) restored.add(entryKey(from.publisher, from.n))
      }
      if (retain === undefined || !isRoom(topic) || !isSubscribedTo(late, topic!)) continue
      if (index > since.index) replacedEarly.add(topic!)
      else if (retain === 'clear') last.delete(topic!)
      else last.set(topic!, index)
    }
    const had = new Map(got.filter(({ gaps }) => gaps === 0).map(({ key, past }) => [key, past]))
    const due = new Set([...last.values()].map((index) => entries[index - 1]!.key))
    for (const { key, past, gaps } of got)
      if (past === 'retained' && gaps === 0 && !due.has(key) && !restored.has(key) && late.asked === 1)
        this.accuse('a retained message is the last of its topic', `${name} has got ${key}`)
    if (haveRulesChanged) return
    for (const [topic, index] of last) {
      const { key } = entries[index - 1]!
      if (rules.isForbidden(topic, since.index)) {
        if (had.get(key) === 'retained')
          this.accuse('ACLs are enforced on delivery', `${name} has got ${key} of ${topic}, as retained`)
      } else if (!replacedEarly.has(topic) && !hasEnded) {
        this.retained++
        if (!had.has(key))
          this.accuse(
            'late subscribers get retained messages',
            `${name} has not got ${key} of ${topic} at ${index}`,
          )
      }
    }
  }
}

const hasSince = (late: LateSubscription): late is Begun => late.since !== undefined

const isSubscribedTo = ({ filters }: LateSubscription, topic: string): boolean =>
  filters.some((filter) => matchesTopic(filter, topic))

/** The first log index that the subscription has requested. */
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
