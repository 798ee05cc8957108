/**
 * Times out redirected users, who count as online until they arrive. The root logs those that do not arrive in time.
 *
 * Moves are in the presence table, so a new root tracks the same users. Only the start of the timeout is local.
 */
import {
  maxConnectionsPerEntry,
  type GoneBody,
  type PresenceRow,
  type PublisherId,
  type Platform,
} from '@jwp/protocol'
import type { TurnTime } from '../../turn-time.js'
import type { RoleKeeper } from '../../replication/tree/role.js'
import type { ServerOptions } from '../../options.js'
import type { OwnEntries } from '../../replication/log/own-entries.js'

export interface MovesNeeds {
  readonly time: TurnTime
  readonly role: Pick<RoleKeeper, 'isRoot'>
  readonly options: Pick<ServerOptions, 'timing'>
  readonly ownEntries: Pick<OwnEntries, 'publish'>
  readonly platform: Pick<Platform, 'encodeUtf8'>
}

interface Move {
  readonly from: NonNullable<PresenceRow['moving']>
  readonly sinceMs: number
}

export class Moves {
  readonly #needs: MovesNeeds
  /** By user or device, oldest first. */
  readonly #moves = new Map<string, Move>()

  constructor(needs: MovesNeeds) {
    this.#needs = needs
  }

  /** Call when a presence row changes. `from` is undefined if it is not moving. */
  now(recipient: string, from: PresenceRow['moving']): void {
    const before = this.#moves.get(recipient)
    if (before !== undefined && isSame(before.from, from)) return
    this.#moves.delete(recipient)
    if (from !== undefined) this.#moves.set(recipient, { from, sinceMs: this.#needs.time.nowMs })
  }

  tick(): void {
    const { role, time } = this.#needs
    if (!role.isRoot) return
    const late = new Map<PublisherId, [number, string][]>()
    for (const [recipient, { from, sinceMs }] of this.#moves) {
      if (time.nowMs < sinceMs + this.#timeoutMs) break
      const [home, number] = from
      const ofHome = late.get(home) ?? []
      late.set(home, ofHome)
      ofHome.push([number, recipient])
      // Restart the timeout, so that a lost entry is retried.
      this.#moves.delete(recipient)
      this.#moves.set(recipient, { from, sinceMs: time.nowMs })
    }
    for (const [server, connections] of late)
      for (let k = 0; k < connections.length; k += maxConnectionsPerEntry)
        this.#declareGone({ server, connections: connections.slice(k, k + maxConnectionsPerEntry) })
  }

  nextDeadlineMs(): number | undefined {
    if (!this.#needs.role.isRoot) return undefined
    for (const { sinceMs } of this.#moves.values()) return sinceMs + this.#timeoutMs
    return undefined
  }

  get #timeoutMs(): number {
    return this.#needs.options.timing.movedWithinMs
  }

  #declareGone(body: GoneBody): void {
    const { ownEntries, platform } = this.#needs
    ownEntries.publish('gone', platform.encodeUtf8(JSON.stringify(body)))
  }
}

function isSame([home, number]: Move['from'], other: PresenceRow['moving']): boolean {
  return other?.[0] === home && other[1] === number
}
