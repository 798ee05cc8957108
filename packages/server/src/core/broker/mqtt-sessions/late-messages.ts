/**
 * In strict mode, the root discards the QoS 1 and 2 messages of a superseded connection, if they would follow one of the
 * client's next connection. They were never committed, so the client has no acknowledgement and either resends them or
 * has given them up. The root logs a no-op in their place, so that the other servers need not know the rule.
 */
import { EntryRun, metaOf, type Epoch, type LogIndex } from '@jwp/protocol'
import { stampOf } from '@jwp/protocol/internal'
import type { Shared } from '../../base/shared.js'
import type { ReplicationServices } from '../../replication/services.js'
import type { PersistentSessions } from './persistent-sessions.js'
import type { Superseded } from './superseded-connections.js'

export interface LateMessagesNeeds
  extends Pick<Shared, 'outbox' | 'platform'>, Pick<ReplicationServices, 'commit' | 'log' | 'mode'> {
  readonly persistent: Pick<PersistentSessions, 'superseded'>
}

const nothing = new Uint8Array(0)

export class LateMessages {
  readonly #reported = new WeakSet<Superseded>()
  #scanned: readonly [Epoch | undefined, LogIndex] = [undefined, 0]

  constructor(private readonly needs: LateMessagesNeeds) {}

  /** Returns the entries of a batch to log next: those before its first late message, or a no-op in its place. */
  nextOf(run: EntryRun): EntryRun {
    const connections = this.needs.persistent.superseded?.at(run.publisher)
    if (run.kind !== 'activity' || connections === undefined || connections.size === 0) return run
    for (let k = 0; k < run.count; k++) {
      const connection = this.#sourceOf(run.bodyAt(k), connections)
      if (connection === undefined || !this.#isLate(connection)) continue
      if (k > 0) return run.slice(0, k)
      this.#report(connection)
      return EntryRun.of({ publisher: run.publisher, n: run.firstN, kind: 'barrier', body: nothing })
    }
    return run
  }

  #sourceOf(body: Uint8Array, connections: ReadonlyMap<string, Superseded>): Superseded | undefined {
    const stamp = stampOf(body)
    if (stamp === 0) return undefined
    const { session = '', qos = 0, origin, receipt } = metaOf(body, this.needs.platform)
    const isWill = origin === undefined && receipt === undefined
    const connection = connections.get(session)
    // A client cannot tell that a QoS 0 message is missing, so those are kept.
    return qos > 0 && !isWill && connection?.stamp === stamp ? connection : undefined
  }

  #isLate(connection: Superseded): boolean {
    // A server that has been away since before a promotion may hold the only copy of acknowledged messages.
    if (connection.term < (this.needs.mode.strict?.promotedTerm ?? Infinity)) return false
    if (!connection.isOvertaken) this.#scanUnapplied()
    return connection.isOvertaken
  }

  #scanUnapplied(): void {
    const { commit, log, persistent } = this.needs
    const [epoch, upTo] = this.#scanned
    const after = Math.max(commit.applied, epoch === log.lastEpoch ? upTo : 0)
    for (const run of log.runsBetween(after + 1, log.last))
      if (run.kind === 'activity') persistent.superseded!.published(run)
    this.#scanned = [log.lastEpoch, log.last]
  }

  #report(connection: Superseded): void {
    if (this.#reported.has(connection)) return
    this.#reported.add(connection)
    const quotedId = JSON.stringify(connection.clientId.slice(0, 64))
    const info = `dropped late messages of the MQTT client ${quotedId}: it has since connected to another server, and they were never acknowledged`
    this.needs.outbox.report({ event: 'warning', info })
  }
}
