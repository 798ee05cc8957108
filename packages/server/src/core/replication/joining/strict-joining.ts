/** What strict mode adds to joining. `strict/strict-mode.ts` implements it. */
import type { LogIndex, ServerMessageOf } from '@jwp/protocol'
import type { Standing, StrictJoin } from '@jwp/protocol/internal'
import type { StrictElection } from '../election/strict-election.js'

export interface StrictJoining extends Pick<StrictElection, 'join'> {
  /** The state to send to the children. Undefined if this server has never been in the cluster, and so has none. */
  readonly standing: Standing | undefined
  /** The parent has sent its state. */
  learned(standing: Standing): void
  /** Another server of the cluster has followed this term. */
  sawTerm(term: number): void
  /** Whether attaching would truncate committed entries, other than by an operator's decision. */
  wouldLoseCommitted(answer: ServerMessageOf<'AUTHENTICATION_SUCCESS'>, common: LogIndex): boolean
}

type Mode = Pick<StrictJoin, 'cluster'> | undefined

/** Why two servers cannot share a tree: one is strict and the other is not, or they are of two strict clusters. */
export function modeMismatch(ownName: string, own: Mode, name: string, theirs: Mode): string | undefined {
  if ((own === undefined) !== (theirs === undefined)) {
    const [strict, other] = own === undefined ? [name, ownName] : [ownName, name]
    return `${strict} runs with --strict and ${other} does not: the mode must match on all servers`
  }
  const isApart =
    own?.cluster !== undefined && theirs?.cluster !== undefined && own.cluster !== theirs.cluster
  return isApart ? `${ownName} and ${name} belong to different strict clusters` : undefined
}
