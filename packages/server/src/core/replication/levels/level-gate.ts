/**
 * Decides whether an entry that needs a feature level may be published, and raises the cluster's level through a log
 * entry. That happens when a feature is first needed, at an operator's request, if `--level` says so, or after a tree
 * with a higher level has merged into this one. If the cluster has ever had a server too old for a feature, needing it
 * is not enough: that server may just be restarting, or the upgrade may be rolled back.
 */
import { levelOfKind, whyTooOld, type EntryKind, type LevelBody, type LogIndex } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { Commit } from '../commit/commit.js'
import type { Log } from '../log/log.js'
import type { Children } from '../tree/children.js'
import type { RoleKeeper } from '../tree/role.js'
import type { ClusterLevel } from './cluster-level.js'
import type { SupportedLevels } from './supported-levels.js'

/**
 * A feature to check against the cluster's level: an entry kind, or the level number of an operation or field that was
 * added later than its kind.
 */
type Feature = EntryKind | number

const levelOf = (feature: Feature): number => (typeof feature === 'number' ? feature : levelOfKind[feature])

/** How long membership must be stable for `--level auto`, so that a restarting old server is not locked out. */
const steadyMs = 60_000
const checkEveryMs = 1_000

export interface LevelGateNeeds extends Pick<Shared, 'options' | 'outbox' | 'time'> {
  readonly children: Pick<Children, 'treeSize'>
  readonly commit: Pick<Commit, 'index'>
  readonly clusterLevel: Pick<ClusterLevel, 'inLog' | 'now'>
  readonly supportedLevels: Pick<SupportedLevels, 'newest' | 'oldest' | 'whole'>
  readonly log: Pick<Log, 'last'>
  readonly role: Pick<RoleKeeper, 'isOrphan' | 'isRoot'>
  readonly ownEntries: {
    publishJson(kind: 'level', body: LevelBody, whenApplied?: (index: LogIndex) => void): void
  }
}

export class LevelGate {
  /** The highest level that this server has published an entry for. */
  #requested = 1
  #isUnderWay = false
  #nextCheckMs = 0
  /** The tree's state at the last check, and since when it has held. */
  #seen = ''
  #sinceMs = 0

  constructor(private readonly needs: LevelGateNeeds) {}

  /** Whether the log may hold entries of this kind, including those that this server has not applied yet. */
  mayOccur(kind: EntryKind): boolean {
    const { role, log, commit, clusterLevel } = this.needs
    const needed = levelOfKind[kind]
    const knowsWholeLog = role.isRoot && commit.index === log.last
    return needed <= clusterLevel.now || (!knowsWholeLog && this.#risesOnNeedTo(needed))
  }

  /** Whether all servers of this tree support the level, whatever the cluster's level is. */
  isSupported(level: number): boolean {
    return level <= this.needs.supportedLevels.whole().speaks
  }

  #risesOnNeedTo(level: number): boolean {
    return this.needs.options.limits.level !== 'keep' && level <= this.needs.supportedLevels.oldest
  }

  /** Whether entries with this feature are refused until an operator raises the cluster's feature level. */
  needsOperator(feature: Feature): boolean {
    const needed = levelOf(feature)
    return needed > this.needs.clusterLevel.now && !this.#risesOnNeedTo(needed)
  }

  /** Why no entry with this feature may be published, or undefined if one may be after a call to `open`. */
  whyNot(feature: Feature): string | undefined {
    const { role, clusterLevel } = this.needs
    const needed = levelOf(feature)
    if (needed <= clusterLevel.now) return undefined
    if (this.needsOperator(feature))
      return `the cluster is at feature level ${clusterLevel.now}, and this needs level ${needed}: upgrade all servers, then run "jwp level ${needed}"`
    // A server without a parent must not raise the level, since the cluster that it is about to join may have older
    // servers.
    return role.isOrphan ? 'this server is not connected to its cluster: try again in a moment' : undefined
  }

  /**
   * Call directly before publishing an entry with this feature: raises the level if the entry needs that.
   * @returns as `whyNot`
   */
  open(feature: Feature): string | undefined {
    const { clusterLevel, ownEntries } = this.needs
    const whyNot = this.whyNot(feature)
    const level = levelOf(feature)
    if (whyNot !== undefined || level <= Math.max(clusterLevel.now, this.#requested)) return whyNot
    this.#requested = level
    ownEntries.publishJson('level', { level } satisfies LevelBody)
    return undefined
  }

  /** An operator's request. @param request the shell's request id, echoed in the answer */
  raise(request: number, change: LevelBody): void {
    const { outbox, ownEntries } = this.needs
    const info = this.#whyNotRaise(change.level)
    if (info !== undefined) return outbox.push({ type: 'answer-operator', request, info })
    ownEntries.publishJson('level', change, (index) =>
      outbox.push({ type: 'answer-operator', request, index }),
    )
  }

  tick(): void {
    const { time, role, clusterLevel, ownEntries } = this.needs
    if (!role.isRoot) this.#seen = ''
    if (time.nowMs < (this.nextDeadlineMs() ?? Infinity)) return
    this.#nextCheckMs = time.nowMs + checkEveryMs
    const level = this.#levelDue()
    if (level <= clusterLevel.inLog) return
    this.#isUnderWay = true
    ownEntries.publishJson('level', { level } satisfies LevelBody, () => {
      this.#isUnderWay = false
    })
  }

  nextDeadlineMs(): number | undefined {
    const { role, options, clusterLevel, supportedLevels } = this.needs
    const { level: policy } = options.limits
    const mayRise = (policy === 'auto' || policy === 'newest') && clusterLevel.inLog < supportedLevels.newest
    const isAhead = clusterLevel.now > clusterLevel.inLog
    return role.isRoot && !this.#isUnderWay && (mayRise || isAhead) ? this.#nextCheckMs : undefined
  }

  /** The level that the cluster should be at. */
  #levelDue(): number {
    const { time, options, children, clusterLevel, supportedLevels } = this.needs
    const { speaks } = supportedLevels.whole()
    const { level: policy } = options.limits
    const seen = `${speaks} ${children.treeSize()}`
    if (seen !== this.#seen) this.#sinceMs = time.nowMs
    this.#seen = seen
    const isSteady = time.nowMs - this.#sinceMs >= steadyMs
    // After a failover, servers with older software may not have reattached yet. Raising the level during the grace
    // period could lock them out.
    const mayLockOut = supportedLevels.oldest < speaks && time.nowMs - this.#sinceMs < options.timing.graceMs
    if ((policy === 'newest' && !mayLockOut) || (policy === 'auto' && isSteady)) return speaks
    return Math.min(clusterLevel.now, speaks)
  }

  #whyNotRaise(level: number): string | undefined {
    const { role, clusterLevel, supportedLevels } = this.needs
    const { now } = clusterLevel
    if (level <= now)
      return `the cluster is already at feature level ${now}${level < now ? ', and the level cannot be lowered' : ''}`
    if (level > supportedLevels.newest)
      return `this version of JWP supports feature levels up to ${supportedLevels.newest}: upgrade all servers`
    if (role.isOrphan)
      return "this server is disconnected from its cluster and cannot check the other servers' versions: nothing was changed"
    const whole = supportedLevels.whole()
    return whole.speaks < level ? whyTooOld(level, whole) : undefined
  }
}
