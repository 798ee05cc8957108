/**
 * All that the pipeline and joining know about forks: logs whose committed entries differ. A partition causes them in
 * the available mode, but in strict mode only `jwp promote` or a server with an unrelated log does. `merging/` implements
 * this. Except for `keepsLog`, nothing here has any effect while there is one log.
 */
import type {
  Address,
  EntryRun,
  Lineage,
  LinkId,
  LogIndex,
  LogRun,
  RefusalReason,
  ServerMessageOf,
} from '@jwp/protocol'

type Authenticate = ServerMessageOf<'AUTHENTICATE'>
type Check = ServerMessageOf<'CHECK'>

export interface Forks {
  /** Nothing may be sent to the parent until its log has been applied here. */
  readonly holdsQueue: boolean
  /** Our queued entries await the ACL check of an unrelated cluster that we have just joined. */
  readonly isQuarantined: boolean
  /** During a quarantine: the cluster's log has entries with the sequence numbers of these queued ones. */
  overtaken(queued: readonly EntryRun[], by: EntryRun): void
  /** Applied entries after `end` are about to be truncated. */
  beforeUndo(end: LogIndex): void
  /** Truncated entries are in the queue again. */
  requeued(removed: readonly LogRun[]): void
  /** Call before each compaction. @returns whether old entries must be kept, because a merge may follow */
  keepsLog(): boolean
  /** The root decides that for its tree, in a field of the message SOME. */
  forReport(): { readonly unreachable?: true }
  learned(unreachable: boolean): void

  /** This root has asked to join another tree. */
  readonly isMerging: boolean
  /** The answer to that request was unusable. */
  mergeFailed(link: LinkId): void
  /** What our join request says about our log. @param isRoot we bring our tree */
  requestFields(isRoot: boolean): Pick<Authenticate, 'length' | 'origin' | 'revoked'>
  /** What an acceptance says about it. @param common the end of the prefix that the new child's log shares */
  acceptanceFields(
    common: LogIndex,
    rootLineage: Lineage,
  ): Pick<ServerMessageOf<'AUTHENTICATION_SUCCESS'>, 'age' | 'revoked'>
  /** Whether our log has accounts or ACLs, against which a server with an unrelated log must check its entries. */
  hasRules(): boolean
  /** Why the requester can never join, in words for its operator. */
  whyApart(requester: Authenticate): string | undefined
  /** At the root: why the requester may not join. If its tree ranks higher, we begin to join it at `address`. */
  whyRefuse(requester: Authenticate | Check, address: Address | undefined): RefusalReason | undefined
  /** Whether to refuse a join that the root has granted, so that the requester's log wins a merge instead. */
  yieldsTo(requester: Authenticate, rootLineage: Lineage): boolean
}
