/**
 * Expires idle publishers. Every server stores each session's last sequence number for deduplication. Once a session
 * has been idle for the session lifetime, the root publishes an `expire` entry, and all servers remove it at the same
 * log index.
 *
 * A connected but idle session does not expire: its server periodically lists it in a `keep` entry.
 *
 * While the table of publishers is nearly full, users who have nearly used up their quota get a shorter session
 * lifetime: the log's retention time.
 */
import {
  lineageEnd,
  noPublisher,
  unixMsOfTimestamp,
  type LogRun,
  type PublisherId,
  type PublisherMark,
  type Timestamp,
} from '@jwp/protocol'
import { publisherAt, publisherEnd, timestampAt } from '@jwp/protocol/internal'
import type { Shared } from '../../base/shared.js'
import type { LogFollower } from '../log/log-follower.js'
import type { Log } from '../log/log.js'
import type { OutboundQueue } from '../log/outbound-queue.js'
import { makesNumbersJump } from '../log/publisher-numbers.js'
import type { RoleKeeper } from '../tree/role.js'
import type { ParentFound, TreeListener } from '../tree/tree-listener.js'
import type { PublishersHost } from './host.js'
import type { NumberRestoration } from './number-restoration.js'
import type { OwnEntries } from './own-entries.js'

/** Publishers per entry, at about 100 bytes each. */
const maxPerEntry = 1_000
/** Publishers examined per scan, to keep the turn short. */
const maxPerScan = 10_000
/** With more publishers than this, the session lifetime is halved, so that they all still fit in a snapshot. */
const manyPublishers = 250_000
const minShortLifetimeMs = 60_000
const minScanIntervalMs = 50
const maxScanIntervalMs = 1_000

interface LastSeen {
  /** When the publisher was last active, in log time. */
  timestamp: Timestamp
  /**
   * When the publisher was last active, by the monotonic clock. It expires only if both clocks agree, so that a jump in
   * one cannot expire all sessions.
   */
  atMs: number
}

export interface PublisherExpiryNeeds extends Pick<Shared, 'options' | 'self' | 'time'> {
  readonly host: Pick<PublishersHost, 'cursors' | 'publisherQuota' | 'publishers'>
  readonly ownEntries: Pick<OwnEntries, 'publishJson'>
  readonly log: Log
  readonly queue: Pick<OutboundQueue, 'lowest' | 'publishers'>
  readonly role: Pick<RoleKeeper, 'isRoot'>
  readonly restoration: Pick<NumberRestoration, 'appended' | 'restore'>
}

export class PublisherExpiry implements LogFollower, TreeListener {
  readonly #seen = new Map<PublisherId, LastSeen>()
  #nextScanMs = 0
  #nextKeepMs = 0
  /** Since when the table of publishers has been nearly full. */
  #crowdedSinceMs = Infinity
  #scan: Iterator<PublisherMark> | undefined
  /** Until when our last `expire` entry counts as in flight. */
  #busyUntilMs = 0
  /**
   * The publishers that had queued entries when this server attached to its parent, and the root's last log index at
   * that time. They count as in use if we find their expiry while catching up to that index.
   */
  #sentBeforeCatchUp: { readonly publishers: ReadonlySet<PublisherId>; readonly logEnd: number } | undefined

  constructor(private readonly needs: PublisherExpiryNeeds) {}

  parentFound({ answer }: ParentFound): void {
    const publishers = new Set(this.needs.queue.publishers())
    this.#sentBeforeCatchUp = { publishers, logEnd: lineageEnd(answer.rootLineage) }
  }

  appended(run: LogRun): void {
    for (let k = 0; k < run.count && run.publisher !== noPublisher;) {
      k = publisherEnd(run, k)
      this.#touch(publisherAt(run, k - 1), timestampAt(run, k - 1))
    }
    if (makesNumbersJump(run)) this.needs.restoration.appended(run)
    if (run.kind !== 'keep' && run.kind !== 'expire') return
    if (this.needs.log.last - run.count >= (this.#sentBeforeCatchUp?.logEnd ?? 0))
      this.#sentBeforeCatchUp = undefined
    for (let k = 0; k < run.count; k++) {
      const entry = run.entryAt(k)
      if (run.kind === 'keep')
        for (const publisher of this.needs.log.keepsOf(entry)) this.#touch(publisher, entry.timestamp)
      else {
        const expired = this.needs.log.numbersBefore(this.needs.log.last - run.count + 1 + k)
        this.needs.restoration.restore(expired.filter(([publisher]) => this.#isInUse(publisher)))
        for (const [publisher] of expired) this.#forget(publisher)
      }
    }
  }

  truncateTo(): void {
    // Nothing to do: a truncated entry still proves that its publisher was active.
  }

  /** After a snapshot, all publishers of the new log count as just seen. */
  restartAt(): void {
    this.#seen.clear()
    this.#scan = undefined
  }

  tick(): void {
    const { time, role } = this.needs
    if (time.nowMs >= this.#nextKeepMs) this.#keep()
    if (time.nowMs < this.#nextScanMs || !role.isRoot) return
    this.#nextScanMs = time.nowMs + this.#scanEveryMs()
    if (time.nowMs >= this.#busyUntilMs) this.#expireSome()
  }

  get #shortLifetimeMs(): number {
    const { sessionLifetimeMs, retentionMs } = this.needs.options.limits
    return Math.min(sessionLifetimeMs, Math.max(retentionMs, minShortLifetimeMs))
  }

  #scanEveryMs(): number {
    const { sessionLifetimeMs } = this.needs.options.limits
    return Math.floor(Math.min(maxScanIntervalMs, Math.max(minScanIntervalMs, sessionLifetimeMs / 20)))
  }

  /** Renews local publishers, including this server, that have been idle for a third of the lifetime. */
  #keep(): void {
    const { self, time, log, host, ownEntries, options } = this.needs
    const { isCrowded } = host.publisherQuota
    this.#crowdedSinceMs = isCrowded ? Math.min(this.#crowdedSinceMs, time.nowMs) : Infinity
    const lifetimeMs = isCrowded ? this.#shortLifetimeMs : options.limits.sessionLifetimeMs
    const publishers = [self.publisher, ...host.publishers.all()]
    // Scan less often as the number of publishers grows, to limit the work that idle publishers cause.
    const scans = Math.min(publishers.length / maxPerEntry, this.#shortLifetimeMs / 20 / this.#scanEveryMs())
    this.#nextKeepMs = time.nowMs + Math.max(1, Math.floor(scans)) * this.#scanEveryMs()
    const silent: PublisherId[] = []
    for (const publisher of publishers) {
      if (log.lastNumber(publisher) === 0) continue
      const seen = this.#lastSeen(publisher)
      if (time.nowMs - seen.atMs < lifetimeMs / 3) continue
      silent.push(publisher)
      // Count the publisher as active now, so that its session is not renewed again for a third of its lifetime, even
      // if this renewal is slow to be logged.
      seen.atMs = time.nowMs
    }
    for (let from = 0; from < silent.length; from += maxPerEntry)
      ownEntries.publishJson('keep', silent.slice(from, from + maxPerEntry))
  }

  #expireSome(): void {
    const { log, queue, time, options, ownEntries, host } = this.needs
    const share = log.publishers > manyPublishers ? 2 : 1
    const isIdleFor = ({ atMs, timestamp }: LastSeen, ms: number): boolean =>
      atMs < time.nowMs - ms && unixMsOfTimestamp(timestamp) < unixMsOfTimestamp(log.lastTimestamp) - ms
    // Apply the shorter lifetime only after the publisher table has been nearly full for a while, so that servers have
    // time to renew their connected sessions.
    const shortMs =
      time.nowMs - this.#crowdedSinceMs > this.#shortLifetimeMs / 3 ? this.#shortLifetimeMs : Infinity
    const old: PublisherMark[] = []
    this.#scan ??= log.numbers()
    for (let k = 0; k < maxPerScan && old.length < maxPerEntry; k++) {
      const next = this.#scan.next()
      if (next.done === true) {
        this.#scan = undefined
        break
      }
      const [publisher, n] = next.value
      const seen = this.#lastSeen(publisher)
      const isOld =
        isIdleFor(seen, options.limits.sessionLifetimeMs / share) ||
        (isIdleFor(seen, shortMs) && host.publisherQuota.isSurplus(publisher))
      if (isOld && queue.lowest(publisher) === undefined) old.push([publisher, n])
    }
    if (old.length === 0) return
    this.#busyUntilMs = time.nowMs + options.timing.decideWithinMs
    ownEntries.publishJson('expire', old, () => {
      this.#busyUntilMs = 0
    })
  }

  #touch(publisher: PublisherId, timestamp: Timestamp): void {
    const seen = this.#seen.get(publisher)
    if (seen === undefined) this.#seen.set(publisher, { timestamp, atMs: this.needs.time.nowMs })
    else {
      seen.timestamp = timestamp
      seen.atMs = this.needs.time.nowMs
    }
  }

  #lastSeen(publisher: PublisherId): LastSeen {
    let seen = this.#seen.get(publisher)
    if (seen === undefined) {
      seen = { timestamp: this.needs.log.lastTimestamp, atMs: this.needs.time.nowMs }
      this.#seen.set(publisher, seen)
    }
    return seen
  }

  #forget(publisher: PublisherId): void {
    this.#seen.delete(publisher)
    if (!this.#isInUse(publisher)) this.needs.host.cursors.forget(publisher)
  }

  /**
   * Whether a publisher that the log has expired is still in use here. That happens if a partition kept us from
   * renewing it, or if we resent entries that were logged before it expired. Its sequence number must then be restored,
   * or its entries would wait forever for the earlier numbers.
   */
  #isInUse(publisher: PublisherId): boolean {
    const { self, queue, host } = this.needs
    return (
      publisher === self.publisher ||
      host.publishers.isLocal(publisher) ||
      queue.lowest(publisher) !== undefined ||
      this.#sentBeforeCatchUp?.publishers.has(publisher) === true
    )
  }
}
