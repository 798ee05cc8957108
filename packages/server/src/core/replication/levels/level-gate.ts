/**
 * Raises the cluster's feature level through a log entry. The root does so when its log is below the level that its
 * tree is known to need, and once all servers have supported a higher one for a while. An operator need not wait.
 */
import { whyTooOld, type EntryRun, type LevelBody, type LogIndex, type PendingEntry } from '@jwp/protocol'
import { lowestLevel } from '@jwp/protocol/internal'
import type { Shared } from '../../base/shared.js'
import type { Commit } from '../commit/commit.js'
import type { RoleKeeper } from '../tree/role.js'
import type { TreeListener } from '../tree/tree-listener.js'
import type { ClusterLevel } from './cluster-level.js'
import type { SupportedLevels } from './supported-levels.js'

/**
 * How long all servers must have supported a level before it is raised, so that an older server that is restarting is
 * not locked out. A new cluster waits too: its root may be an upgraded server that has yet to find the older ones.
 */
const steadyMs = 60_000
const checkEveryMs = 1_000

export interface LevelGateNeeds extends Pick<Shared, 'options' | 'outbox' | 'platform' | 'time'> {
  readonly commit: Pick<Commit, 'applied'>
  readonly clusterLevel: Pick<ClusterLevel, 'inLog' | 'now'>
  readonly supportedLevels: Pick<SupportedLevels, 'newest' | 'whole'>
  readonly role: Pick<RoleKeeper, 'isOrphan' | 'isRoot'>
  readonly ownEntries: {
    apart(entries: readonly Pick<PendingEntry, 'body' | 'kind'>[]): EntryRun[]
    publishJson(kind: 'level', body: LevelBody, whenApplied: (index: LogIndex) => void): void
  }
  readonly uplink: { publishFirst(runs: readonly EntryRun[]): void }
}

export class LevelGate implements TreeListener {
  /** The highest level that this root has published an entry for in its term. */
  #published = 0
  #nextCheckMs = 0
  /** The level that all servers supported at this root's last check, and since when they have. */
  #supported = 0
  #sinceMs = 0

  constructor(private readonly needs: LevelGateNeeds) {}

  /** Whether all servers of this tree support the level, whatever the cluster's level is. */
  isSupported(level: number): boolean {
    return level <= this.needs.supportedLevels.whole().speaks
  }

  /** An operator's request. @param request the shell's request id, echoed in the answer */
  raise(request: number, change: LevelBody): void {
    const { clusterLevel, commit, outbox, ownEntries } = this.needs
    const done = (index: LogIndex): void => outbox.push({ type: 'answer-operator', request, index })
    if (change.level <= clusterLevel.inLog) return done(commit.applied)
    const info = this.#whyNotRaise(change.level)
    if (info === undefined) ownEntries.publishJson('level', change, done)
    else outbox.push({ type: 'answer-operator', request, info })
  }

  becameRoot(): void {
    this.#published = 0
    this.#supported = 0
    this.#nextCheckMs = this.needs.time.nowMs + checkEveryMs
  }

  /** Call before a root orders entries. An idle root logs nothing, and so does not need its clock yet. */
  beforeOrdering(): void {
    if (this.needs.role.isRoot) this.#raiseTo(lowestLevel)
  }

  tick(): void {
    const { time, options, clusterLevel, supportedLevels } = this.needs
    if (time.nowMs < (this.nextDeadlineMs() ?? Infinity)) return
    this.#nextCheckMs = time.nowMs + checkEveryMs
    const { speaks } = supportedLevels.whole()
    if (speaks !== this.#supported) this.#sinceMs = time.nowMs
    this.#supported = speaks
    const isDue = options.limits.level !== 'keep' && time.nowMs - this.#sinceMs >= steadyMs
    const level = isDue ? speaks : clusterLevel.now
    if (level > lowestLevel) this.#raiseTo(level)
  }

  nextDeadlineMs(): number | undefined {
    const { role, options, clusterLevel, supportedLevels } = this.needs
    const highest = options.limits.level === 'keep' ? clusterLevel.now : supportedLevels.newest
    return role.isRoot && highest > Math.max(this.#reached, lowestLevel) ? this.#nextCheckMs : undefined
  }

  get #reached(): number {
    return Math.max(this.needs.clusterLevel.inLog, this.#published)
  }

  /** The entry goes ahead of those that wait, since the level decides how they are applied. */
  #raiseTo(level: number): void {
    const { ownEntries, platform, uplink } = this.needs
    if (level <= this.#reached) return
    this.#published = level
    const body = platform.encodeUtf8(JSON.stringify({ level } satisfies LevelBody))
    uplink.publishFirst(ownEntries.apart([{ kind: 'level', body }]))
  }

  #whyNotRaise(level: number): string | undefined {
    const { role, supportedLevels } = this.needs
    if (level > supportedLevels.newest)
      return `this version of JWP supports feature levels up to ${supportedLevels.newest}: upgrade all servers`
    if (role.isOrphan)
      return "this server is disconnected from its cluster and cannot check the other servers' versions: nothing was changed"
    const whole = supportedLevels.whole()
    return whole.speaks < level ? whyTooOld(level, whole) : undefined
  }
}
