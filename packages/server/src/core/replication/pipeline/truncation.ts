/**
 * Truncates the log and requeues the entries that the new root lacks. All healing is this one operation: attach,
 * truncate to the common prefix, resend (`resendAll` in `uplink.ts`). A strict server does not attach, but stops, if it
 * would lose entries that were committed since the last `jwp promote`.
 */
import {
  countOf,
  EntryRun,
  epochNumber,
  hasMeta,
  membersAt,
  noPublisher,
  type LogIndex,
  type LogRun,
} from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { Commit } from '../commit/commit.js'
import type { LogFollower } from '../log/log-follower.js'
import type { LogProjections } from '../log/log-projection.js'
import type { Log } from '../log/log.js'
import type { OutboundQueue } from '../log/outbound-queue.js'
import type { ParentFound, TreeListener } from '../tree/tree-listener.js'
import type { Forks } from './forks.js'
import type { PipelineHost } from './host.js'

export interface TruncationNeeds extends Pick<Shared, 'outbox'> {
  readonly host: Pick<PipelineHost, 'conditions'>
  readonly commit: Pick<Commit, 'applied' | 'index'>
  readonly forks: Pick<Forks, 'beforeUndo' | 'requeued'>
  readonly log: Pick<Log, 'base' | 'last' | 'truncateTo'>
  readonly queue: Pick<OutboundQueue, 'add'>
  readonly projections: Pick<LogProjections, 'beforeTruncation' | 'numbersReused' | 'truncateTo'>
  readonly followers: Pick<LogFollower, 'truncateTo'>
  /** `promotedTerm` is the last term that began with an operator's promotion. */
  readonly strict?: { readonly promotedTerm: number | undefined } | undefined
}

export class Truncation implements TreeListener {
  constructor(private readonly needs: TruncationNeeds) {}

  /** Truncates to the common prefix with the root's log rather than the parent's, since the parent may merely lag. */
  parentFound({ common }: ParentFound): void {
    this.truncateTo(common)
  }

  /** Removes the entries after `end`, and queues them to be logged again. Returns them, oldest first. */
  truncateTo(end: LogIndex): EntryRun[] {
    const { log, commit, followers, projections, outbox } = this.needs
    if (end >= log.last) return []
    if (end < commit.applied) this.needs.forks.beforeUndo(end)
    projections.beforeTruncation(Math.max(end, log.base))
    const removed = log.truncateTo(end)
    if (removed.length === 0) return []
    const newEnd = log.last
    const removedApplied = firstOf(removed, commit.applied - newEnd)
    const isAnyCommitted = commit.index > newEnd
    followers.truncateTo(newEnd)
    if (removedApplied.length > 0) projections.truncateTo(newEnd, removedApplied)
    outbox.report({ event: 'entries-cut', from: newEnd + 1, count: countOf(removed) })
    return this.#requeue(this.#withOutcomes(removed, isAnyCommitted))
  }

  /**
   * Lets the broker adjust truncated compare-and-set publishes before they are queued again. That is needed only after
   * an operator has forced a new root, since no other truncation removes entries whose outcome clients may already
   * know.
   */
  #withOutcomes(removed: readonly LogRun[], isAnyCommitted: boolean): readonly LogRun[] {
    const { host, strict } = this.needs
    const term = strict?.promotedTerm
    if (term === undefined) return removed
    const earlier = removed.filter(({ epoch }) => epochNumber(epoch) < term)
    return [...host.conditions!.afterPromotion(earlier, isAnyCommitted), ...removed.slice(earlier.length)]
  }

  #requeue(removed: readonly LogRun[]): EntryRun[] {
    const pending = removed.filter(({ publisher }) => publisher !== noPublisher)
    for (const run of pending) this.needs.queue.add(EntryRun.cut(run))
    this.needs.forks.requeued(pending)
    return pending
  }

  /**
   * Counts the messages that were truncated from the log and are lost, because the new log has different messages under
   * their sequence numbers.
   * @param waiting the entries removed from the outbound queue
   * @param by the log entries with the same sequence numbers
   */
  replaced(waiting: readonly EntryRun[], by: EntryRun): number {
    // If the new log has no-ops under these sequence numbers, the client has withdrawn the messages. It does not rely
    // on their delivery, so they do not count as lost (decision 0034).
    if (by.kind === 'barrier') return 0
    let count = 0
    // The reverse case is no loss either: our log had the no-op, and the new log has the withdrawn message.
    for (const run of waiting)
      for (let k = 0; run.hadPlace && run.kind !== 'barrier' && k < run.count; k++)
        if (!isSameMessage(run.bodyAt(k), by.bodyAt(run.firstN + k - by.firstN))) count++
    if (count > 0) this.needs.projections.numbersReused(by.publisher)
    return count
  }
}

/** Ignores `meta`, in which two servers that accept the same message may differ, for example in its time of receipt. */
function isSameMessage(a: Uint8Array, b: Uint8Array): boolean {
  return hasMeta(a) || hasMeta(b) ? isSame(a.subarray(membersAt(a)), b.subarray(membersAt(b))) : isSame(a, b)
}

function isSame(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false
  for (let k = 0; k < a.length; k++) if (a[k] !== b[k]) return false
  return true
}

/** The first `count` entries of these runs. */
function firstOf(runs: readonly LogRun[], count: number): LogRun[] {
  const first: LogRun[] = []
  let left = count
  for (const run of runs) {
    if (left <= 0) break
    first.push(run.slice(0, Math.min(run.count, left)))
    left -= run.count
  }
  return first
}
