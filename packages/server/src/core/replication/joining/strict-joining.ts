/** What strict mode adds to joining. `strict/strict-mode.ts` implements it. */
import type { Address, LogIndex, ServerMessageOf } from '@jwp/protocol'
import type { Standing, StrictJoin } from '@jwp/protocol/internal'
import type { StrictElection } from '../election/strict-election.js'

/** What a server outside this tree has said of itself, in a join request or a probe. */
export interface Stranger extends Pick<ServerMessageOf<'PROBE'>, 'id' | 'origin' | 'strict'> {
  readonly hasLog: boolean
}

export interface StrictJoining extends Pick<StrictElection, 'deniedForMode' | 'join'> {
  readonly clusterMode: { whyCannotAdopt(standing: Standing): string | undefined }
  /** Call first, since this server may adopt the other's mode. @returns why the other must be refused, if it must */
  met(address: Address, stranger: Stranger): string | undefined
  /** For the root: undefined if it can admit a server now. `info` is a fault that keeps it from creating the record. */
  whyNotAdmit(): { readonly info: string | undefined } | undefined
  /** The state to send to the children. Undefined if this server has never been in the cluster, and so has none. */
  readonly standing: Standing | undefined
  /** The parent has sent its state. */
  learned(standing: Standing): void
  /** Another server of the cluster has followed this term. */
  sawTerm(term: number): void
  /** Whether attaching would truncate committed entries, other than by an operator's decision. */
  wouldLoseCommitted(answer: ServerMessageOf<'AUTHENTICATION_SUCCESS'>, common: LogIndex): boolean
}

type Mode = Pick<StrictJoin, 'cluster' | 'home'> | undefined

/** `stop-code.ts` recognises these words. */
const mustMatch = 'the mode must match on all servers'

/** Why two servers cannot share a tree: their modes differ, or they are of two strict clusters. */
export function modeMismatch(ownName: string, own: Mode, name: string, theirs: Mode): string | undefined {
  if ((own === undefined) !== (theirs === undefined)) {
    const [strict, other] = own === undefined ? [name, ownName] : [ownName, name]
    return `${strict} is in strict mode and ${other} in the available mode (--no-strict): ${mustMatch}`
  }
  // A server without a flag may adopt `--strict`, but not the other way round.
  if (own?.home !== undefined && theirs?.home === undefined && theirs?.cluster === undefined)
    return `${name} runs with --strict and ${ownName} does not: ${mustMatch}`
  const isApart =
    own?.cluster !== undefined && theirs?.cluster !== undefined && own.cluster !== theirs.cluster
  return isApart ? `${ownName} and ${name} belong to different strict clusters` : undefined
}
