/**
 * In strict mode, a server becomes root by writing the next term into the cluster record at the clock. The write is a
 * compare-and-set, so it is safe at any time. Polling the other servers beforehand only decides which one tries first,
 * and avoids replacing a root needlessly.
 *
 * Only a member may claim a term. The old root cannot commit without that member's acknowledgement (`member-set.ts`),
 * and never gets it again, since no server admits one that has followed a later term than its root's (`hasLaterTerm` in
 * `joining/join-requests.ts`). A root that learns of a later term steps down (`strict-mode.ts`).
 */
import { isRestoredTerm, serverNameOf, type Position } from '@jwp/protocol'
import type { ClusterRecord, MemberId } from '@jwp/protocol/internal'
import type { Shared } from '../../base/shared.js'
import type { Verdict } from '../election/available-election.js'
import type { Candidate } from '../election/poll.js'
import { isBetterPosition } from '../election/position.js'
import type { Timers } from '../links/timers.js'
import type { Log } from '../log/log.js'
import type { Children } from '../tree/children.js'
import type { Deadpool } from '../tree/deadpool.js'
import type { RoleKeeper } from '../tree/role.js'
import type { Terms } from '../tree/terms.js'
import type { Arbiter } from './arbiter.js'
import type { ClusterMode } from './cluster-mode.js'
import type { LoneServer } from './lone-server.js'
import type { Recovery } from './recovery.js'

/**
 * If the clock service has lost the cluster's term and members, they are recreated with the term and version raised by
 * this much. An unreachable server may have seen higher values than this one.
 */
const lostRecordGap = 100_000

export interface TakeoverNeeds extends Pick<Shared, 'options' | 'outbox' | 'platform' | 'self' | 'time'> {
  readonly timers: Pick<Timers, 'attachTimeoutMs' | 'graceMs'>
  readonly children: Pick<Children, 'treeSize'>
  readonly deadpool: Pick<Deadpool, 'contacts' | 'heardOf'>
  readonly log: Pick<Log, 'last' | 'lastEpoch'>
  readonly role: Pick<RoleKeeper, 'isDraining' | 'isLeaving'>
  readonly terms: Pick<Terms, 'highest'>
  readonly clusterMode: ClusterMode
  readonly lone: Pick<LoneServer, 'found' | 'whyNotFound'>
  readonly recovery: Recovery
  readonly arbiter: Arbiter
}

export class Takeover {
  /** Why the last poll did not allow this server to claim a term. */
  whyWaiting = 'looking for the root'
  #orphanedMs = 0
  /** Another server has just claimed a term, and needs time to begin it. */
  #quietUntilMs = 0
  #seenTerm = 0
  /** Another server without a parent that had a later term or a longer log at the last poll. */
  #better: string | undefined
  /** At the last poll, this server reached fewer servers than a root needs. */
  #reachesTooFew = false
  /** At the last poll, this server reached no other, and had no reason to wait for one. */
  #isAlone = false
  #promotion: { readonly request: number; readonly term: number; hasAsked: boolean } | undefined

  constructor(private readonly needs: TakeoverNeeds) {}

  /**
   * Whether this server may ask for a new term: it is an in-sync member as far as it knows, and its last request to the
   * clock service succeeded.
   */
  get mayClaim(): boolean {
    const { arbiter, clusterMode, role, time, timers } = this.needs
    const { record, state, fault } = arbiter
    // The record of a server that has never had a peer is not the cluster's, and neither is its log.
    if (clusterMode.isUndecided) return false
    if (role.isLeaving || (role.isDraining && time.nowMs < this.#orphanedMs + timers.graceMs())) return false
    return fault === undefined && record?.version === state.version && record.members.includes(state.member)
  }

  /** Whether this server can stand for root, so that members with a worse log position defer to it. */
  get isCandidate(): boolean {
    return this.mayClaim && !this.#reachesTooFew
  }

  /** Whether this server may commit alone in the term that it has claimed. */
  get isAlone(): boolean {
    return this.#isAlone
  }

  parentLost(): void {
    this.#reachesTooFew = false
    this.#isAlone = false
    this.#orphanedMs = this.needs.time.nowMs
    this.#seenTerm = this.needs.arbiter.state.term
    this.whyWaiting = 'looking for the root'
    this.#better = undefined
  }

  parentFound(): void {
    this.#endPromotion('this server has found a root, so nothing needs to be promoted')
  }

  becameRoot(): void {
    const { state, fault } = this.needs.arbiter
    // A former root resumes its old term while it cannot reach the clock. That has changed no record.
    this.#endPromotion(state.term === this.#promotion?.term ? fault : undefined)
  }

  /**
   * Decides from the other servers' answers whether this server may try to become root.
   * @param ofPeers whether the servers listed in `--peers` allow founding a new cluster
   */
  judge(candidates: readonly Candidate[], own: Position, ofPeers: Verdict | undefined): Verdict {
    const { arbiter, options } = this.needs
    for (const { answer } of candidates)
      if (answer.is === 'orphan') arbiter.heardOf(answer.position.recordVersion ?? 0)
    arbiter.refresh(options.timing.heartbeatEveryMs)
    this.#meetRecordedRoot()
    this.#better = candidates.find(
      ({ answer }) =>
        answer.is === 'orphan' &&
        (answer.position.recordVersion !== 0 || arbiter.state.version === 0) &&
        isBetterPosition({ ...answer.position, rank: own.rank, id: own.id }, own) &&
        answer.position.index > 0,
    )?.key
    const why = this.#whyWait(candidates, own, ofPeers)
    if (why === undefined) return { is: 'take-over', fingerprint: 'strict', allGone: false }
    const refusal = candidates.find(({ answer }) => answer.is === 'useless' && answer.why.includes(' '))
    this.whyWaiting = refusal?.answer.is === 'useless' ? `${why}; ${refusal.key}: ${refusal.answer.why}` : why
    return { is: 'wait', why }
  }

  #whyWait(
    candidates: readonly Candidate[],
    own: Position,
    ofPeers: Verdict | undefined,
  ): string | undefined {
    const { arbiter, clusterMode, lone, recovery, role } = this.needs
    if (role.isLeaving) return 'shutting down'
    if (clusterMode.isUndecided) return lone.whyNotFound(candidates, own, ofPeers)
    if (arbiter.state.version === 0) return this.#whyNotCreateCluster(candidates, own, ofPeers)
    return recovery.isNeeded ? recovery.whyWait(candidates, own) : this.#whyNotClaim(candidates, own)
  }

  /** Asks the clock for the next term, after two polls have allowed it. `StrictMode.recordAnswered` begins that term. */
  claim(): void {
    const { arbiter, clusterMode, lone, recovery } = this.needs
    const { record, member } = arbiter
    if (clusterMode.isUndecided) return lone.found()
    if (recovery.isNeeded) return this.#recover()
    if (record === undefined) return this.#begin(0, 0)
    const survivors = record.members.filter((each) => each !== record.root.member || each === member)
    const kept = survivors.length >= this.#wantedMembers ? survivors : record.members
    const members = this.#isAlone ? [member] : kept
    arbiter.write(record.version, this.#recordOf(record, members))
  }

  /** Without `--strict`, one member suffices, but a second is worth a short wait. */
  get #wantedMembers(): number {
    const { home, minInSync } = this.needs.clusterMode
    return home === undefined ? minInSync : 2
  }

  #recover(): void {
    const { arbiter, clusterMode } = this.needs
    const record = arbiter.shown?.record
    this.#isAlone = false
    if (record !== undefined) return this.#begin(record.version, 0, record.term)
    clusterMode.reconsiderHome()
    arbiter.retryNow()
    this.#begin(0, lostRecordGap)
  }

  /** The term that the clock has granted to this server process, if it has not begun yet. */
  get grantedTerm(): number | undefined {
    const { arbiter, self } = this.needs
    const { record, state } = arbiter
    return record?.root.id === self.id && record.term > state.term ? record.term : undefined
  }

  /** An operator makes this orphan the root, even if it lacks committed entries. */
  promote(request: number): void {
    const { outbox, arbiter, clusterMode, lone } = this.needs
    const info =
      this.#promotion !== undefined
        ? 'a promotion is in progress'
        : this.#better && `${this.#better} has a newer or longer log: promote that server, or stop it first`
    if (info !== undefined) return outbox.push({ type: 'answer-operator', request, info })
    this.#promotion = { request, term: arbiter.state.term, hasAsked: false }
    if (clusterMode.isUndecided) return lone.found()
    arbiter.retryNow()
    arbiter.refresh(0)
  }

  /** A request to the clock has ended, and no term was granted. */
  asked(): void {
    const { arbiter, platform } = this.needs
    if (this.#promotion === undefined) return
    const { shown, state, fault } = arbiter
    if (shown === undefined) return this.#endPromotion(fault)
    const { record } = shown
    if (record !== undefined && record.cluster !== platform.sha256Hex(state.key))
      return this.#endPromotion(
        'the clock has the record of another cluster: check --clock, or delete that record',
      )
    if (this.#promotion.hasAsked) return this.#endPromotion('the record has changed meanwhile: try again')
    this.#promotion.hasAsked = true
    arbiter.retryNow()
    this.#begin(record?.version ?? 0, fault === undefined ? 0 : lostRecordGap, record?.term)
  }

  /** Asks the clock service to store a new term with this server as the root and only member. */
  #begin(ifVersion: number, gap: number, recordedTerm = 0): void {
    const { arbiter } = this.needs
    const { version, term, member } = arbiter.state
    const before = { version: Math.max(ifVersion, version) + gap, term: Math.max(recordedTerm, term) + gap }
    const record = this.#recordOf({ ...before, promotedTerm: 0 }, [member])
    arbiter.write(ifVersion, { ...record, promotedTerm: record.term })
  }

  #recordOf(
    { version, term, promotedTerm }: Pick<ClusterRecord, 'promotedTerm' | 'term' | 'version'>,
    members: readonly MemberId[],
  ): Omit<ClusterRecord, 'cluster'> {
    const { self, terms, arbiter } = this.needs
    const { host, port } = self.address
    const root = { id: self.id, member: arbiter.member, host, port }
    return { version: version + 1, term: Math.max(term, terms.highest) + 1, root, members, promotedTerm }
  }

  #whyNotClaim(candidates: readonly Candidate[], own: Position): string | undefined {
    const { arbiter, time, timers, clusterMode } = this.needs
    const { record, state, fault } = arbiter
    if (fault !== undefined) return fault
    if (record?.version !== state.version) return 'reading the record'
    if (record.term > this.#seenTerm) this.#quietUntilMs = time.nowMs + timers.attachTimeoutMs()
    this.#seenTerm = record.term
    const orphans = candidates.flatMap(({ answer }) => (answer.is === 'orphan' ? answer.position : []))
    if (!this.mayClaim) return waitingForMembers(record, orphans)
    if (candidates.some(({ answer }) => answer.is === 'busy')) return 'a server is busy'
    const reached = this.#countReached(orphans)
    const mayBeAlone =
      clusterMode.home !== undefined &&
      (candidates.every(({ answer }) => answer.is === 'gone') ||
        time.nowMs >= this.#orphanedMs + timers.graceMs())
    const minInSync = mayBeAlone ? 1 : this.#wantedMembers
    this.#isAlone = mayBeAlone && reached === 1
    // A new root normally has to reach `minInSync` servers. If the stored in-sync set is smaller, reaching that many is
    // enough: no root can be committing then, and its members may not know of the other servers that are waiting to
    // join.
    this.#reachesTooFew = reached < Math.min(minInSync, record.members.length)
    const better = orphans.find((position) => position.mayClaim === true && isBetterPosition(position, own))
    if (better !== undefined) return `${serverNameOf(better.id)} has a better position`
    if (this.#reachesTooFew && clusterMode.home !== undefined) return 'no other server answers'
    if (this.#reachesTooFew) return `${reached} of ${minInSync} servers are reachable (--min-in-sync)`
    return time.nowMs < this.#quietUntilMs ? `${serverNameOf(record.root.id)} has begun a term` : undefined
  }

  /**
   * Counts our own subtree and the servers that have answered the poll. Their descendants count only if they have
   * answered too, because an in-sync member needs a direct link to the root.
   * @param answers each has the position of the orphan at the top of the answering server's subtree
   */
  #countReached(answers: readonly Position[]): number {
    const counts = new Map<string, number>()
    for (const { id, treeSize = 1 } of answers) counts.set(id, Math.min(treeSize, (counts.get(id) ?? 0) + 1))
    return [...counts.values()].reduce((sum, count) => sum + count, this.needs.children.treeSize())
  }

  /**
   * Why this server may not create a new strict cluster, or undefined if it may. Called only if its data folder has
   * never belonged to one.
   */
  #whyNotCreateCluster(
    candidates: readonly Candidate[],
    own: Position,
    ofPeers: Verdict | undefined,
  ): string | undefined {
    const { arbiter, options, log } = this.needs
    const { shown, fault } = arbiter
    if (shown === undefined) return fault ?? 'reading the record at the clock'
    if (shown.record !== undefined) return this.#whyNotReplace(shown.record)
    if (ofPeers !== undefined) return ofPeers.is === 'wait' ? ofPeers.why : undefined
    if (log.last === 0 && options.remote !== undefined) return 'waiting for the server to join (-rp)'
    // When an existing cluster switches to strict mode, only its longest log is sure to have all committed entries. So
    // wait for every known server, and defer to any with a better log.
    for (const { key, answer } of candidates) {
      if (answer.is === 'useless' && answer.why === 'cycle') continue
      if (answer.is !== 'orphan')
        return `waiting for ${key} to start with --strict; if it is gone for good, run "jwp promote NAME --accept-loss"`
      if (answer.position.recordVersion !== 0) return `the clock has no record of the cluster of ${key}`
      if (isBetterPosition(answer.position, own)) return `${key} has a better position`
    }
    return undefined
  }

  /**
   * Explains why a server that has never been in a strict cluster cannot found one: the clock service already stores a
   * cluster's term and members.
   */
  #whyNotReplace({ root: { host, port } }: ClusterRecord): string {
    const { self, log } = this.needs
    const remove = 'stop the clock and remove its record'
    if (log.lastEpoch !== undefined && isRestoredTerm(log.lastEpoch))
      return `this folder was restored from a backup, but the clock has the record of another cluster: check --clock, or if that cluster has ended, ${remove}`
    if (host === self.address.host && port === self.address.port)
      return `the root in the clock's record had this address and another folder: waiting for a member to take over (if no server of that cluster is left, ${remove})`
    return `waiting to join ${host}:${port}, the root in the clock's record (if that is another cluster, check --clock)`
  }

  /**
   * Adds the root named in the cluster record to the servers to poll. The record does not include that root's secret,
   * so this helps only if we already know the secret or share it.
   */
  #meetRecordedRoot(): void {
    const { arbiter, deadpool, self, options, log } = this.needs
    if (this.needs.clusterMode.isUndecided) return
    const isFree = log.last === 0 && options.remote === undefined && options.peers === undefined
    const root = (isFree ? arbiter.shown?.record : arbiter.record)?.root
    if (root === undefined) return
    const name = serverNameOf(root.id)
    const secret = deadpool.contacts.find((contact) => contact.name === name)?.secret ?? self.address.secret
    const isKnown = deadpool.contacts.some(({ host, port }) => host === root.host && port === root.port)
    if (!isKnown) deadpool.heardOf([{ name, host: root.host, port: root.port, secret }])
  }

  #endPromotion(info: string | undefined): void {
    if (this.#promotion === undefined) return
    const { request } = this.#promotion
    this.#promotion = undefined
    this.needs.outbox.push({ type: 'answer-operator', request, ...(info !== undefined && { info }) })
  }
}

function waitingForMembers({ members }: ClusterRecord, orphans: readonly Position[]): string {
  const emptied = orphans.filter(({ recordVersion }) => recordVersion === 0).map(({ id }) => serverNameOf(id))
  const names = members
    .map(serverNameOf)
    .map((name) => (emptied.includes(name) ? `${name}, which has returned without its data` : name))
  return `waiting for one of the members (${names.join(', ')}); if all are lost, run "jwp promote NAME --accept-loss"`
}
