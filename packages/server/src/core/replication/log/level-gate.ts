/**
 * Decides whether an entry that needs a feature level may be published, and raises the level on first need. A cluster that
 * has had an older server keeps its level until an operator raises it: that server may be restarting, or be rolled back to.
 */
import { levelOfKind, type EntryKind, type LevelBody } from '@jwp/protocol'
import type { LogParts } from './parts.js'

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

  /** Entries of this kind are refused until an operator raises the level. */
  needsOperator(kind: EntryKind): boolean {
    const needed = levelOfKind[kind]
    return needed > this.needs.clusterLevel.now && !this.#risesOnNeedTo(needed)
  }

  /** Why no entry of this kind may be published; undefined: it may, after `open`. */
  whyNot(kind: EntryKind): string | undefined {
    const { role, clusterLevel } = this.needs
    const needed = levelOfKind[kind]
    if (needed <= clusterLevel.now) return undefined
    if (this.needsOperator(kind))
      return `the cluster is at feature level ${clusterLevel.now}, and this needs level ${needed}: upgrade all servers, then run "jwp level ${needed}"`
    // The cluster that it is about to join may have older servers.
    return role.isOrphan ? 'this server is not connected to its cluster: try again in a moment' : undefined
  }

  /**
   * Call directly before publishing an entry of this kind: raises the level if the entry needs that.
   * @returns as `whyNot`
   */
  open(kind: EntryKind): string | undefined {
    const { clusterLevel, ownEntries } = this.needs
    const whyNot = this.whyNot(kind)
    const level = levelOfKind[kind]
    if (whyNot !== undefined || level <= Math.max(clusterLevel.now, this.#requested)) return whyNot
    this.#requested = level
    ownEntries.publishJson('level', { level } satisfies LevelBody)
    return undefined
  }
}
