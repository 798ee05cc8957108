/**
 * Decides whether an entry that needs a feature level may be published, and raises the cluster's level when it is first
 * needed. If the cluster has ever had a server too old for that level, only an operator can raise it: that server may
 * just be restarting, or the upgrade may be rolled back.
 */
import { levelOfKind, type EntryKind, type LevelBody } from '@jwp/protocol'
import type { LogParts } from '../log/parts.js'

/**
 * A feature to check against the cluster's level: an entry kind, or the level number of an operation or field that was
 * added later than its kind.
 */
type Feature = EntryKind | number

const levelOf = (feature: Feature): number => (typeof feature === 'number' ? feature : levelOfKind[feature])

export class LevelGate {
  /** The highest level that this server has published an entry for. */
  #requested = 1

  constructor(private readonly needs: LogParts) {}

  /** Whether the log may hold entries of this kind, including those that this server has not applied yet. */
  mayOccur(kind: EntryKind): boolean {
    const { role, log, commit, clusterLevel } = this.needs
    const needed = levelOfKind[kind]
    const knowsWholeLog = role.isRoot && commit.index === log.last
    return needed <= clusterLevel.now || (!knowsWholeLog && this.#risesOnNeedTo(needed))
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
}
