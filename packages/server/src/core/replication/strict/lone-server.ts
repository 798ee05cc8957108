/**
 * A server without a flag that has never had a peer. It needs no record, since no other server can replace it. It founds
 * a cluster unless it belongs to one that is running, and creates the record before it admits its first peer.
 *
 * A server that restarts empty may not find its cluster, and found another. As long as it is alone, it gives that up
 * when the former cluster finds it. Its log is then merged as an unrelated one (decision 0049).
 */
import { isRestoredTerm, type Address, type Position } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { ConfiguredParent } from '../election/configured-parent.js'
import type { Verdict } from '../election/available-election.js'
import type { Founding } from '../election/founding.js'
import type { ParentSearch } from '../election/parent-search.js'
import type { Candidate } from '../election/poll.js'
import { isBetterPosition } from '../election/position.js'
import type { ChildHandover } from '../joining/child-handover.js'
import type { Stranger } from '../joining/strict-joining.js'
import type { Timers } from '../links/timers.js'
import type { Log } from '../log/log.js'
import type { Persistence } from '../storage/persistence.js'
import type { Deadpool } from '../tree/deadpool.js'
import type { RoleKeeper } from '../tree/role.js'
import type { Terms } from '../tree/terms.js'
import type { Arbiter } from './arbiter.js'
import type { ClusterMode } from './cluster-mode.js'

/** After a server has asked to join, the root keeps trying to create the record for this long. */
const wantedForMs = 5_000

export interface LoneServerNeeds extends Pick<Shared, 'options' | 'outbox' | 'time' | 'turnChanges'> {
  readonly timers: Pick<Timers, 'graceMs'>
  readonly deadpool: Pick<Deadpool, 'forgetRemembered' | 'isAskingRemembered' | 'met'>
  readonly log: Pick<Log, 'lineage'>
  readonly role: Pick<RoleKeeper, 'isRoot'>
  readonly terms: Pick<Terms, 'next'>
  readonly persistence: Pick<Persistence, 'onceStored'>
  readonly configuredParent: Pick<ConfiguredParent, 'isStillExpected'>
  readonly founding: Pick<Founding, 'found'>
  readonly search: Pick<ParentSearch, 'end'>
  readonly childHandover: Pick<ChildHandover, 'stepDown'>
  readonly origins: { senior(other: Stranger): 'we' | 'they' | undefined }
  readonly clusterMode: ClusterMode
  readonly arbiter: Arbiter
}

export class LoneServer {
  #searchingSinceMs = 0
  /**
   * The endpoints that have accepted a connection in this search, and have not answered since. A paused server stops
   * accepting once its backlog is full.
   */
  readonly #running = new Set<string>()
  #expectsPeers = false
  #wantedUntilMs = -Infinity
  /** The record exists, but this server's disk does not know yet. After a crash, it would commit alone again. */
  #isStoringVersion = false

  constructor(private readonly needs: LoneServerNeeds) {}

  searchBegins(): void {
    this.#searchingSinceMs = this.needs.time.nowMs
    this.#running.clear()
  }

  /**
   * Why this server may not found a cluster, or undefined if it may.
   * @param ofPeers whether the servers listed in `--peers` allow that
   */
  whyNotFound(
    candidates: readonly Candidate[],
    own: Position,
    ofPeers: Verdict | undefined,
  ): string | undefined {
    const { options, time, timers, clusterMode, configuredParent } = this.needs
    const { remote, timing } = options
    const ageMs = time.nowMs - this.#searchingSinceMs
    const orphans = candidates.flatMap(({ answer }) => (answer.is === 'orphan' ? answer.position : []))
    this.#expectsPeers = orphans.length > 0 && (remote ?? options.peers) !== undefined
    if (orphans.some(({ recordVersion }) => recordVersion !== 0))
      return 'waiting for the cluster to elect a root'
    if (ofPeers !== undefined) return ofPeers.is === 'wait' ? ofPeers.why : undefined
    const awaited = candidates.filter((candidate) => this.#isAwaited(candidate))
    const running = awaited.find(({ key }) => this.#running.has(key))
    if (running?.answer.is === 'busy') return `${running.key} cannot admit this server yet`
    if (running !== undefined && ageMs >= timers.graceMs())
      return `${running.key} accepts connections and does not answer: resume or stop it. To start a new cluster instead, run "jwp promote NAME --accept-loss"`
    // A host that accepts no connection may be gone for good.
    if (awaited.length > 0 && ageMs < timers.graceMs()) return `waiting for an answer from ${awaited[0]!.key}`
    if (remote === undefined) return undefined
    // Across machines, a server that cannot be reached may still be running.
    const isParentDown =
      clusterMode.home === 'file' && ageMs > timing.freshAloneMs && !configuredParent.isStillExpected()
    const isBest = !orphans.some((position) => isBetterPosition(position, own))
    return isParentDown && isBest ? undefined : 'waiting for the server to join (-rp)'
  }

  /** Whether this candidate may be a server of a running cluster. */
  #isAwaited({ key, answer, isConnected }: Candidate): boolean {
    const hasAnswered = answer.is === 'gone' || answer.is === 'useless' || answer.is === 'orphan'
    // Another program may have taken the address, and have broken the connection.
    if (hasAnswered || (isConnected && answer.is === 'unreachable')) this.#running.delete(key)
    else if (isConnected) this.#running.add(key)
    return !hasAnswered
  }

  found(): void {
    const { search, deadpool, outbox, options, terms, arbiter, founding } = this.needs
    if (deadpool.isAskingRemembered)
      outbox.report({ event: 'remembered-left-alone', count: options.contacts.length })
    deadpool.forgetRemembered()
    search.end(undefined)
    const term = terms.next()
    arbiter.beginAlone(term)
    founding.found({ isCertainlyAlone: !this.#expectsPeers }, term)
  }

  /** A server wants to join this root. @returns whether the record is ready for that */
  askedToAdmit(): boolean {
    const { clusterMode, time, turnChanges } = this.needs
    if (!clusterMode.isUndecided) return !this.#isStoringVersion
    this.#wantedUntilMs = time.nowMs + wantedForMs
    turnChanges.note()
    return false
  }

  /** Each turn of a root without a record. */
  review(): void {
    const { arbiter, time } = this.needs
    if (time.nowMs < this.#wantedUntilMs) arbiter.write(0, { ...arbiter.record!, version: 1 })
    else arbiter.fault = undefined
  }

  nextDeadlineMs(): number | undefined {
    const { arbiter, time } = this.needs
    return time.nowMs < this.#wantedUntilMs ? arbiter.refreshAtMs(0) : undefined
  }

  /** The record's home has answered with an error. A machine without a usable state folder may have a clock. */
  recordFailed(info: string): void {
    const { clusterMode, arbiter, outbox } = this.needs
    if (!clusterMode.isUndecided || clusterMode.home !== 'file') return
    outbox.report({
      event: 'warning',
      info: `cannot use the state folder, so the record is kept at the clock: ${info}`,
    })
    clusterMode.useClock()
    arbiter.retryNow()
  }

  recordCreated(): void {
    this.#isStoringVersion = true
    this.needs.persistence.onceStored(() => (this.#isStoringVersion = false))
  }

  /**
   * A server of an existing cluster knows this one, and has asked it to be its parent or has probed it. This server
   * joins that cluster, in its mode, unless its own log is the older.
   * @returns why the two stay apart, if they do
   */
  foundBy(address: Address, stranger: Stranger): string | undefined {
    const { clusterMode, deadpool, role, childHandover, origins, log } = this.needs
    const { strict } = stranger
    // A restored cluster never joins another, and the usual checks tell the other server so.
    if (log.lineage.some(([term]) => isRestoredTerm(term))) return undefined
    if (origins.senior(stranger) === 'we') return 'it has the data of an older cluster'
    const whyUnfit = strict && clusterMode.whyCannotAdopt(strict)
    if (whyUnfit !== undefined) return whyUnfit
    deadpool.met([address])
    if (strict === undefined) clusterMode.becomeAvailable()
    else if (role.isRoot) childHandover.stepDown()
    return undefined
  }
}
