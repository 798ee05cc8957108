/**
 * This server's watermark: an acknowledged log index that its up-to-date MQTT sessions share, so that they need not log
 * their own progress. A session uses ("follows") the watermark while its latest progress entry has `follows` set.
 *
 * A follower that is behind a new watermark must log its own progress first, or a failover would skip its messages.
 */
import type { LogIndex } from '@jwp/protocol'
import type { PersistentSessionServices, ProgressRow, StreamServices } from '../../broker/services.js'

export class Watermark {
  followers = 0
  /**
   * The shared acknowledged position. It never decreases, since an entry that a log truncation has undone may be logged
   * again.
   */
  #mark: LogIndex = 0

  constructor(
    private readonly needs: Pick<StreamServices & PersistentSessionServices, 'commit' | 'sessionOperations'>,
  ) {}

  /**
   * The acknowledged log index that this server's up-to-date MQTT sessions share. It is in the log, or is submitted in
   * this turn.
   */
  get mark(): LogIndex {
    return this.#mark
  }

  /**
   * Whether a session with this progress may use the server's shared position instead of logging its own. Call when its
   * progress entry is written.
   */
  admits({ mark, acknowledged, assigned, sentUpTo }: ProgressRow): boolean {
    const isPlain = acknowledged.length + assigned.length === 0 && sentUpTo === undefined
    return isPlain && mark >= this.#mark
  }

  /**
   * Logs a new shared position. Sessions that use it but are behind it must have logged their own progress earlier in
   * the same turn.
   */
  raise(mark: LogIndex): void {
    const { commit, sessionOperations } = this.needs
    this.#mark = mark
    const at = sessionOperations.positionAt(commit.applied)
    sessionOperations.add({ does: 'watermark', key: '', stamp: 0, mark, at })
  }
}
