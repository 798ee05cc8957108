/** Removes offline sessions to make room for connected clients, when a quota of stored sessions is full. */
import type { BacklogEnds } from '../common/loss-ledger.js'
import { Displacement } from '../quotas/displacement.js'
import { heapCosts } from '../quotas/heap-costs.js'
import type { MakeRoom } from '../quotas/quota.js'
import type { OperationBatcher } from './operation-batcher.js'
import type { TableParts } from './parts.js'
import type { Operation } from './rows.js'

export interface AbsentSessionsNeeds extends TableParts {
  readonly sessionOperations: Pick<OperationBatcher<Operation>, 'add'>
  readonly droppedBacklogs: Pick<BacklogEnds, 'expire'>
}

export class AbsentSessions {
  readonly #displacement: Displacement

  constructor(private readonly needs: AbsentSessionsNeeds) {
    this.#displacement = new Displacement(needs)
  }

  /** @param spared the session that needs the room */
  giveWayTo(spared: string): MakeRoom {
    const { persistent, quotas } = this.needs
    return (quota, user, amount) => {
      if (quota !== quotas.mqttSessions && quota !== quotas.mqttStored) return false
      const sizeOf = (key: string): number => (quota === quotas.mqttSessions ? 1 : this.#bytesOf(key))
      const { absences } = persistent
      const chosen = this.#displacement.choose({ quota, user, amount }, { absences, sizeOf, spared })
      for (const { key } of chosen) this.#remove(key)
      return chosen.length > 0
    }
  }

  #remove(key: string): void {
    const { persistent, quotas, droppedBacklogs, sessionOperations } = this.needs
    const { username, stamp } = persistent.sessions.get(key)!
    quotas.mqttSessions.release(`${key}/h`, username, 1)
    quotas.mqttStored.release(`${key}/h`, username, this.#bytesOf(key))
    droppedBacklogs.expire(persistent.pendingOf(key), 'quota')
    sessionOperations.add({ does: 'expire', key, stamp })
  }

  /** The memory that a session's removal frees. Its delayed wills stay until they are due. */
  #bytesOf(key: string): number {
    const { persistent } = this.needs
    let bytes = persistent.takenBy(key)!.taken.stored
    for (const [, will] of persistent.all(key, 'w')) if (will.delayMs > 0) bytes -= heapCosts.mqttWill(will)
    return bytes
  }
}
