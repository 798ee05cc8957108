/** A server's position in the log, which decides the election among orphans. */
import { notAnHeir, type Position } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { Log } from '../log/log.js'

export interface OwnPositionNeeds extends Pick<Shared, 'self'> {
  readonly log: Pick<Log, 'last' | 'lastEpochNumber'>
  readonly strict?:
    { readonly position: Pick<Position, 'mayClaim' | 'recordVersion' | 'treeSize'> } | undefined
}

export class OwnPosition {
  /** This server's rank among the root's successors when it lost its parent. */
  #rank = notAnHeir

  constructor(private readonly needs: OwnPositionNeeds) {}

  now(): Position {
    const { log, self, strict } = this.needs
    return {
      epochNumber: log.lastEpochNumber,
      index: log.last,
      rank: this.#rank,
      id: self.id,
      ...strict?.position,
    }
  }

  /** @param rank this server's rank among the root's successors, or -1 if it was not one of them */
  lostParentAs(rank: number): void {
    this.#rank = rank === -1 ? notAnHeir : rank
  }
}

/**
 * Compares by newer term, then longer log, then lower rank among the heirs, then lower id. Each server reports its own
 * tuple, so all that compare the same tuples agree.
 */
export function isBetterPosition(a: Position, b: Position): boolean {
  if (a.epochNumber !== b.epochNumber) return a.epochNumber > b.epochNumber
  if (a.index !== b.index) return a.index > b.index
  if (a.rank !== b.rank) return a.rank < b.rank
  return a.id < b.id
}
