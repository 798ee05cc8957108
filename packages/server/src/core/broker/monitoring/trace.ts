/**
 * One trace: chooses messages and follows each until the clients of this server have it.
 *
 * All servers follow the same messages without a word about it. The log's time is cut into equal parts, and of each
 * part the first message that matches is chosen: that is a function of the log.
 */
import {
  activityOfLine,
  broadcastFilter,
  filterMatches,
  ticksPerMs,
  userOfLine,
  type LogIndex,
  type LogRun,
  type Platform,
  type Timestamp,
} from '@jwp/protocol'
import type { Arrivals } from './arrivals.js'
import type { Reach } from './audience.js'
import type { Passage, TraceWish } from './passage.js'

/** Messages that are followed at once. Beyond that the oldest is told as far as it has come. */
const mostFollowed = 1_000
const mostActivityBytes = 4_096
/** Topics of which it is remembered whether they match. */
const mostRemembered = 4_096

export interface TraceNeeds {
  readonly arrivals: Pick<Arrivals, 'of'>
  readonly platform: Pick<Platform, 'decodeUtf8'>
}

export class Trace {
  readonly #needs: TraceNeeds
  readonly #wish: TraceWish
  readonly #partTicks: number
  /** What has this timestamp or a later one may be chosen next. */
  #from: Timestamp
  #passedOver = 0
  /** By index, rising. */
  #followed: Passage[] = []
  readonly #matching = new Map<string, boolean>()

  /** @param last the log's last timestamp: the part that it lies in is over for us */
  constructor(needs: TraceNeeds, wish: TraceWish, last: Timestamp) {
    this.#needs = needs
    this.#wish = wish
    this.#partTicks = Math.ceil((1_000 * ticksPerMs) / wish.perSecond)
    this.#from = this.#partAfter(last)
  }

  get from(): Timestamp {
    return this.#from
  }

  matches(topic: string | undefined): boolean {
    const { filter } = this.#wish
    if (filter === undefined) return true
    if (topic === undefined || filter === broadcastFilter)
      return topic === undefined && filter === broadcastFilter
    let isMatching = this.#matching.get(topic)
    if (isMatching !== undefined) return isMatching
    isMatching = filterMatches(filter, topic)
    if (this.#matching.size >= mostRemembered) this.#matching.clear()
    this.#matching.set(topic, isMatching)
    return isMatching
  }

  /** Activities have come into the log. @param first the index of the first */
  logged(run: LogRun, first: LogIndex, here: Pick<Passage, 'isPlacedHere' | 'loggedMs'>): void {
    if (!this.matches(run.topic)) return
    let next = 0
    for (;;) {
      const k = Math.max(next, this.#from - run.firstTimestamp)
      if (k >= run.count) break
      this.#passedOver += k - next
      this.#follow(run, k, first + k, here)
      next = k + 1
    }
    this.#passedOver += run.count - next
  }

  /** @returns what is known of those that need not be followed any longer */
  advance(commit: LogIndex, applied: LogIndex, nowMs: number, reach: (passage: Passage) => Reach): Passage[] {
    const done: Passage[] = []
    const left: Passage[] = []
    for (const passage of this.#followed) {
      const { index, committedMs = index <= commit ? nowMs : undefined } = passage
      const { due, reached, stuck } = index <= applied ? reach(passage) : notYet
      if (due === 0) done.push({ ...passage, committedMs, deliveredMs: nowMs, clients: reached, stuck })
      else left.push(committedMs === passage.committedMs ? passage : { ...passage, committedMs })
    }
    while (left.length > mostFollowed) done.push(left.shift()!)
    this.#followed = left
    return done
  }

  get isIdle(): boolean {
    return this.#followed.length === 0
  }

  cutTo(end: LogIndex): void {
    this.#followed = this.#followed.filter(({ index }) => index <= end)
  }

  #follow(run: LogRun, k: number, index: LogIndex, here: Pick<Passage, 'isPlacedHere' | 'loggedMs'>): void {
    const { arrivals, platform } = this.#needs
    const { epoch, publisher, topic } = run
    const body = run.bodyAt(k)
    const n = run.firstN + k
    const timestamp = run.firstTimestamp + k
    this.#followed.push({
      ...{ epoch, index, timestamp, publisher, n, topic, bytes: body.length },
      username: userOfLine(body, platform),
      activity: this.#wish.withActivities ? activityOfLine(body, mostActivityBytes, platform) : undefined,
      passedOver: this.#passedOver,
      arrived: arrivals.of(publisher, n),
      ...here,
      ...{ committedMs: undefined, deliveredMs: undefined, clients: 0, stuck: 0 },
    })
    this.#passedOver = 0
    this.#from = this.#partAfter(timestamp)
  }

  /** Where the part of time begins that comes after that of this timestamp. */
  #partAfter(timestamp: Timestamp): Timestamp {
    return (Math.floor(timestamp / this.#partTicks) + 1) * this.#partTicks
  }
}

const notYet: Reach = { reached: 0, stuck: 0, due: 1 }
