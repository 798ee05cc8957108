/**
 * Orders the will of a lost connection before its client's next connection, if that has another client id.
 *
 * Only the will links the two connections. So a new session's CONNACK waits while a lost server's connection has a will
 * on the same topic, and the root ends that connection without a grace period. A fleet may share the topic, so the root
 * does that only if the server has crashed, or if no third connection has the same will.
 *
 * The will of a client that its server has sent away is withdrawn under the latter condition. If the only two wills on a
 * topic differ, the earlier one is published at once, so that it cannot follow what the new connection publishes.
 */
import {
  asPublisherId,
  asServerId,
  asServerName,
  ticksPerMs,
  type ServerName,
  type Timestamp,
} from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { ReplicationServices } from '../../replication/services.js'
import type { Isolation } from './isolation.js'
import type { PersistentSessions } from './persistent-sessions.js'
import type { SessionRow, WillRow } from './rows.js'
import type { StoredWill } from './session-rows.js'

/** The longest wait of a CONNACK. It covers the time in which the root finds that a lost server has crashed. */
const maxWaitMs = 3_000
/** The wait if the server has been lost for longer than that, so that the root can decide at once. */
const decidesMs = 1_000
/** How long a CONNACK waits for news of the loss of the server that has the only equal will. */
const newsMs = 500
/** A topic with more wills than this is searched at most once per `cachedMs`, since a whole fleet may reconnect. */
const maxSearched = 8
const cachedMs = 100

export interface EarlierWillsNeeds
  extends Pick<Shared, 'options' | 'self' | 'time'>, Pick<ReplicationServices, 'crashCheck' | 'lostServers'> {
  readonly persistent: Pick<
    PersistentSessions,
    'all' | 'countWillsOn' | 'get' | 'graces' | 'onNewWill' | 'sessions' | 'willsOn'
  >
  readonly isolation: Pick<Isolation, 'hasCrashed'>
}

export type WillOutcome = 'publish' | 'withdraw'

interface Newcomer {
  readonly topic: string
  readonly atMs: number
  /** Of its log entry. Unlike `atMs`, it is still true when the log is replayed. */
  readonly timestamp: Timestamp
  /** The topic had exactly one other will. */
  readonly isSecond: boolean
}

export class EarlierWills {
  /** The will topics of recent new sessions that share them with another will, by session key, oldest first. */
  readonly #newcomers = new Map<string, Newcomer>()
  /** By topic: a will that was found to be overdue, or undefined if there was none. */
  readonly #found = new Map<string, StoredWill | undefined>()
  #foundUntilMs = 0

  constructor(private readonly needs: EarlierWillsNeeds) {
    needs.persistent.onNewWill = (key, topic, timestamp) => {
      this.#forgetOld()
      const count = needs.persistent.countWillsOn(topic)
      if (count < 2) return
      this.#newcomers.delete(key)
      this.#newcomers.set(key, { topic, atMs: needs.time.nowMs, timestamp, isSecond: count === 2 })
    }
  }

  /**
   * Until when the CONNACK of a new session with this will must wait. Undefined if it need not.
   * @param sinceMs when it began to wait
   */
  waitsUntilMs(key: string, will: WillRow, sinceMs: number): number | undefined {
    const { persistent, self, time } = this.needs
    const count = persistent.countWillsOn(will.topic)
    if (count < 2 || time.nowMs >= sinceMs + maxWaitMs) return undefined
    const overdue = this.#overdueOn(will.topic, count)
    if (overdue !== undefined) {
      const lostAtMs = Math.min(sinceMs, this.#lostAtMs(overdue) ?? sinceMs)
      const untilMs = Math.max(sinceMs + decidesMs, lostAtMs + maxWaitMs)
      return time.nowMs < untilMs ? untilMs : undefined
    }
    if (count > 2 || time.nowMs >= sinceMs + newsMs) return undefined
    const other = persistent.willsOn(will.topic).find((each) => each.key !== key)
    const home = other && this.#connectionOf(other)?.home
    const isTwin = home !== undefined && home !== self.publisher && messageOf(other!.will) === messageOf(will)
    return isTwin ? sinceMs + newsMs : undefined
  }

  /** Whether a new session may be waiting for the root to end a lost connection. */
  get isAnyWaiting(): boolean {
    this.#forgetOld()
    return this.#newcomers.size > 0
  }

  /**
   * For the root: the sessions at gone servers whose connections must end now, because a new session waits for their
   * wills.
   * @param trustsRefusals whether a server that refuses connections counts as crashed
   */
  *superseded(trustsRefusals: boolean): Generator<string> {
    const { isolation, persistent } = this.needs
    const hasCrashed = new Map<string, boolean>()
    for (const [server] of persistent.all('', 'gone'))
      if (server !== this.needs.self.publisher)
        hasCrashed.set(server, trustsRefusals && isolation.hasCrashed(asPublisherId(server)))
    if (hasCrashed.size === 0 || !this.isAnyWaiting) return
    for (const topic of this.#newTopics())
      for (const equal of groupsOfEqual(persistent.willsOn(topic)))
        for (const each of equal) {
          const isCertain = hasCrashed.get(this.#connectionOf(each)?.home ?? '')
          if (isCertain === undefined) continue
          if (isCertain || (equal.length === 2 && equal.some((other) => this.#follows(other, each))))
            yield each.key
        }
  }

  /** For the root: the wills in their grace period whose client seems to have returned under another id. */
  *succeeded(): Generator<[StoredWill, WillOutcome]> {
    const { persistent } = this.needs
    if (!persistent.graces.mayAnyRun) return
    for (const topic of this.#newTopics()) {
      const wills = persistent.willsOn(topic)
      if (wills.every((each) => this.#graceSinceMs(each) === undefined)) continue
      const groups = groupsOfEqual(wills)
      const differ = wills.length === 2 && groups.length === 2
      for (const pair of differ ? [wills] : groups) {
        if (pair.length !== 2) continue
        const [earlier, later] = pair.toSorted((a, b) => a.stamp - b.stamp) as [StoredWill, StoredWill]
        const newcomer = this.#newcomers.get(later.key)
        if (newcomer === undefined || later.will.dueAt !== undefined) continue
        if (earlier.will.delayMs > 0 || this.#graceSinceMs(earlier) === undefined) continue
        if (newcomer.timestamp + newsMs * ticksPerMs < earlier.will.dueAt!) continue
        if (!differ) yield [earlier, 'withdraw']
        else if (newcomer.isSecond) yield [earlier, 'publish']
      }
    }
  }

  /**
   * Whether this server has probably sent its clients away without being able to log that. A strict server does so when
   * it is cut off. From here, that cannot be told from a host that hangs or has lost power.
   */
  isCutOff(server: string): boolean {
    const { options, lostServers, crashCheck } = this.needs
    if (options.strict === undefined || lostServers.lostAtMs(nameOf(server)) === undefined) return false
    return !crashCheck.hasCrashed(asServerId(server))
  }

  #newTopics(): Set<string> {
    return new Set(this.#newcomers.values().map(({ topic }) => topic))
  }

  #graceSinceMs({ key, stamp, will }: StoredWill): number | undefined {
    return this.needs.persistent.graces.sinceMs(key, stamp, will)
  }

  /** Whether this will belongs to a new session at a live server, which began when the other's server was lost. */
  #follows(stored: StoredWill, other: StoredWill): boolean {
    const connectedMs = this.#newcomers.get(stored.key)?.atMs
    if (connectedMs === undefined || this.#isOverdue(stored)) return false
    return stored.stamp > other.stamp && connectedMs + newsMs >= (this.#lostAtMs(other) ?? 0)
  }

  #overdueOn(topic: string, count: number): StoredWill | undefined {
    const { persistent, time } = this.needs
    const search = (): StoredWill | undefined =>
      persistent.willsOn(topic).find((each) => this.#isOverdue(each))
    if (count <= maxSearched) return search()
    if (time.nowMs >= this.#foundUntilMs) {
      this.#found.clear()
      this.#foundUntilMs = time.nowMs + cachedMs
    }
    const known = this.#found.get(topic)
    if (known === undefined ? !this.#found.has(topic) : !this.#isOverdue(known))
      this.#found.set(topic, search())
    return this.#found.get(topic)
  }

  /** Whether this will has no delay and is unpublished, although its connection has ended or its server is lost. */
  #isOverdue(stored: StoredWill): boolean {
    const { persistent, self } = this.needs
    const will = persistent.get(stored.key, 'will', stored.stamp)
    if (will?.delayMs !== 0) return false
    // Among more than two wills, the root does not publish one before its grace period ends.
    if (will.dueAt !== undefined)
      return (
        this.#graceSinceMs({ ...stored, will }) === undefined || persistent.countWillsOn(will.topic) === 2
      )
    const home = this.#connectionOf(stored)?.home
    if (home === undefined || home === self.publisher) return false
    return persistent.get('', 'gone', home) !== undefined || this.#lostAtMs(stored) !== undefined
  }

  /** When the server of this will's open connection was lost. */
  #lostAtMs(stored: StoredWill): number | undefined {
    const home = this.#connectionOf(stored)?.home
    return home && this.needs.lostServers.lostAtMs(nameOf(home))
  }

  /** The session of this will, if the will has no delay and its connection is still open in the log. */
  #connectionOf({ key, stamp, will }: StoredWill): SessionRow | undefined {
    const row = this.needs.persistent.sessions.get(key)
    return will.delayMs === 0 && row?.stamp === stamp && row.endedAt === undefined ? row : undefined
  }

  #forgetOld(): void {
    for (const [key, { atMs }] of this.#newcomers) {
      if (atMs + maxWaitMs > this.needs.time.nowMs) return
      this.#newcomers.delete(key)
    }
  }
}

const nameOf = (server: string): ServerName => asServerName(server.slice(0, server.lastIndexOf('#')))

const groupsOfEqual = (wills: readonly StoredWill[]): StoredWill[][] => [
  ...Map.groupBy(wills, ({ will }) => messageOf(will)).values(),
]

/** A will's user and payload. The metadata is left out, since it names the connection. */
const messageOf = ({ body }: WillRow): string => body.replace(/"meta":\{[^}]*\}/, '')
