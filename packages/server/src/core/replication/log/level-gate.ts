/**
 * Decides whether an entry that needs a feature level may be published, and raises the level on first need. A cluster that
 * has had an older server keeps its level until an operator raises it: that server may be restarting, or be rolled back to.
 */
import { levelOfKind, type EntryKind, type LevelBody, type Platform } from '@jwp/protocol'
import type { ServerOptions } from '../../options.js'
import type { NetworkLevel } from './network-level.js'
import type { RoleKeeper } from '../tree/role.js'
import type { SupportedLevels } from '../tree/supported-levels.js'
import type { Commit } from './commit.js'
import type { Log } from './log.js'
import type { OwnEntries } from './own-entries.js'

export interface LevelGateNeeds {
  readonly options: Pick<ServerOptions, 'limits'>
  readonly role: Pick<RoleKeeper, 'isOrphan' | 'isRoot'>
  readonly log: Pick<Log, 'last'>
  readonly commit: Pick<Commit, 'index'>
  readonly networkLevel: Pick<NetworkLevel, 'now'>
  readonly supportedLevels: Pick<SupportedLevels, 'oldest'>
  readonly ownEntries: Pick<OwnEntries, 'publish'>
  readonly platform: Pick<Platform, 'encodeUtf8'>
}

export class LevelGate {
  readonly #needs: LevelGateNeeds
  /** The highest level that this server has published an entry for. */
  #requested = 1

  constructor(needs: LevelGateNeeds) {
    this.#needs = needs
  }

  /** Whether the log may hold entries of this kind, including those that this server has not applied yet. */
  mayOccur(kind: EntryKind): boolean {
    const { role, log, commit, networkLevel } = this.#needs
    const needed = levelOfKind[kind]
    const knowsWholeLog = role.isRoot && commit.index === log.last
    return needed <= networkLevel.now || (!knowsWholeLog && this.#risesOnNeedTo(needed))
  }

  #risesOnNeedTo(level: number): boolean {
    const { options, supportedLevels } = this.#needs
    return options.limits.level !== 'keep' && level <= supportedLevels.oldest
  }

  /** Entries of this kind are refused until an operator raises the level. */
  needsOperator(kind: EntryKind): boolean {
    const needed = levelOfKind[kind]
    return needed > this.#needs.networkLevel.now && !this.#risesOnNeedTo(needed)
  }

  /** Why no entry of this kind may be published; undefined: it may, after `open`. */
  whyNot(kind: EntryKind): string | undefined {
    const { role, networkLevel } = this.#needs
    const needed = levelOfKind[kind]
    if (needed <= networkLevel.now) return undefined
    if (this.needsOperator(kind))
      return `the cluster is at feature level ${networkLevel.now}, and this needs level ${needed}: upgrade all servers, then run "jwp level ${needed}"`
    // The cluster that it is about to join may have older servers.
    return role.isOrphan ? 'this server is not connected to its cluster: try again in a moment' : undefined
  }

  /**
   * Call directly before publishing an entry of this kind: raises the level if the entry needs that.
   * @returns as `whyNot`
   */
  open(kind: EntryKind): string | undefined {
    const { networkLevel, ownEntries, platform } = this.#needs
    const whyNot = this.whyNot(kind)
    const level = levelOfKind[kind]
    if (whyNot !== undefined || level <= Math.max(networkLevel.now, this.#requested)) return whyNot
    this.#requested = level
    ownEntries.publish('level', platform.encodeUtf8(JSON.stringify({ level } satisfies LevelBody)))
    return undefined
  }
}
