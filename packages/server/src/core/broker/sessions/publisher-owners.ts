/**
 * The user of each publisher session that the log tracks for deduplication. A session's id does not reveal its user, so
 * it is taken from the session's first message. Owners are not stored: older sessions count as those of one unknown user.
 */
import type { LogEntry, LogRun, PublisherId } from '@jwp/protocol'
import type { ReplicationHost } from '../../replication/host.js'
import type { LogProjection } from '../../replication/services.js'
import type { Sessions } from './sessions.js'
import type { Quota } from '../quotas/quota.js'
import { unknownOwner, Usage } from '../quotas/usage.js'
import type { CommonParts } from '../common/parts.js'

export interface PublisherOwnersNeeds extends Pick<CommonParts, 'codec' | 'log'> {
  readonly sessions: Pick<Sessions, 'appliedNumber' | 'publisherCount'>
}

/** The others are servers, whose ids have a `#`. */
const isSessionPublisher = (publisher: PublisherId): boolean => !publisher.includes('#')

/** Follows `Sessions` in the list of projections. */
export class PublisherOwners implements LogProjection {
  readonly #owners = new Map<PublisherId, string>()
  readonly #usage = new Usage()

  constructor(private readonly needs: PublisherOwnersNeeds) {}

  get usage(): Usage {
    this.#usage.set(unknownOwner, this.needs.sessions.publisherCount - this.#owners.size)
    return this.#usage
  }

  /** Whether the table is nearly full, and which sessions may therefore expire early. */
  pressureOn(quota: Pick<Quota, 'limit' | 'roomOf'>): ReplicationHost['publisherQuota'] {
    const { sessions } = this.needs
    return {
      get isCrowded() {
        return sessions.publisherCount > 0.75 * quota.limit
      },
      isSurplus: (publisher) =>
        isSessionPublisher(publisher) &&
        this.usage.of(this.#owners.get(publisher) ?? unknownOwner) > quota.limit / 16 &&
        quota.roomOf(this.#owners.get(publisher) ?? unknownOwner) < quota.limit / 8,
    }
  }

  applyActivities(run: LogRun): void {
    if (run.firstN === 1) this.#began(run.publisher, this.needs.codec.userOf(run.bodyAt(0)))
  }

  apply(entry: LogEntry): void {
    if (entry.n === 1) this.#began(entry.publisher, unknownOwner)
    if (entry.kind === 'expire')
      this.#forgetGone(this.needs.log.marksOf(entry).map(([publisher]) => publisher))
  }

  truncateTo(_end: number, removed: readonly LogRun[]): void {
    this.#forgetGone(removed.map(({ publisher }) => publisher))
  }

  restart(): void {
    this.#forgetGone(this.#owners.keys())
  }

  /** @param named by its first entry; only the server that admitted a withdrawal knows whose it is */
  #began(publisher: PublisherId, named: string): void {
    const user = this.#usage.settle(publisher) ?? named
    if (user === unknownOwner || !isSessionPublisher(publisher) || this.#owners.has(publisher)) return
    this.#owners.set(publisher, user)
    this.#usage.add(user, 1)
  }

  #forgetGone(publishers: Iterable<PublisherId>): void {
    for (const publisher of publishers) {
      const user = this.#owners.get(publisher)
      if (user === undefined || this.needs.sessions.appliedNumber(publisher) > 0) continue
      this.#owners.delete(publisher)
      this.#usage.add(user, -1)
    }
  }
}
