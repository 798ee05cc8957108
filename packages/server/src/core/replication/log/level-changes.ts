/**
 * Raises the cluster's feature level through a log entry. An operator can request that at any server. The root does it
 * automatically if `--level` says so, or after a tree with a higher level has merged into this one.
 */
import { whyTooOld, type LevelBody, type Platform } from '@jwp/protocol'
import type { ServerOptions } from '../../options.js'
import type { Outbox } from '../../outbox.js'
import type { NetworkLevel } from './network-level.js'
import type { Children } from '../tree/children.js'
import type { RoleKeeper } from '../tree/role.js'
import type { SupportedLevels } from '../tree/supported-levels.js'
import type { TurnTime } from '../../turn-time.js'
import type { OwnEntries } from './own-entries.js'

/** How long membership must be stable for `--level auto`, so that a restarting old server is not locked out. */
const steadyMs = 60_000
const checkEveryMs = 1_000

export interface LevelChangesNeeds {
  readonly time: TurnTime
  readonly options: Pick<ServerOptions, 'limits'>
  readonly role: Pick<RoleKeeper, 'isRoot' | 'isOrphan'>
  readonly children: Pick<Children, 'treeSize'>
  readonly networkLevel: Pick<NetworkLevel, 'now' | 'inLog'>
  readonly supportedLevels: Pick<SupportedLevels, 'newest' | 'whole'>
  readonly ownEntries: Pick<OwnEntries, 'publish'>
  readonly platform: Pick<Platform, 'encodeUtf8'>
  readonly outbox: Pick<Outbox, 'push'>
}

export class LevelChanges {
  readonly #needs: LevelChangesNeeds
  #isUnderWay = false
  #nextCheckMs = 0
  /** The tree's state at the last check, and since when it has held. */
  #seen = ''
  #sinceMs = 0

  constructor(needs: LevelChangesNeeds) {
    this.#needs = needs
  }

  /** @param request the shell's request id, echoed in the answer */
  make(request: number, change: LevelBody): void {
    const { outbox } = this.#needs
    const info = this.#whyNot(change.level)
    if (info !== undefined) return outbox.push({ type: 'answer-operator', request, info })
    this.#publish(change, (index) => outbox.push({ type: 'answer-operator', request, index }))
  }

  tick(): void {
    const { time, role, networkLevel } = this.#needs
    if (!role.isRoot) this.#seen = ''
    if (time.nowMs < (this.nextDeadlineMs() ?? Infinity)) return
    this.#nextCheckMs = time.nowMs + checkEveryMs
    const level = this.#levelDue()
    if (level <= networkLevel.inLog) return
    this.#isUnderWay = true
    this.#publish({ level }, () => {
      this.#isUnderWay = false
    })
  }

  nextDeadlineMs(): number | undefined {
    const { role, options, networkLevel, supportedLevels } = this.#needs
    const { level: policy } = options.limits
    const mayRise = (policy === 'auto' || policy === 'newest') && networkLevel.inLog < supportedLevels.newest
    const isAhead = networkLevel.now > networkLevel.inLog
    return role.isRoot && !this.#isUnderWay && (mayRise || isAhead) ? this.#nextCheckMs : undefined
  }

  /** The level that the cluster should be at. */
  #levelDue(): number {
    const { time, options, children, networkLevel, supportedLevels } = this.#needs
    const { speaks } = supportedLevels.whole()
    const { level: policy } = options.limits
    const seen = `${speaks} ${children.treeSize()}`
    if (seen !== this.#seen) this.#sinceMs = time.nowMs
    this.#seen = seen
    const isSteady = time.nowMs - this.#sinceMs >= steadyMs
    if (policy === 'newest' || (policy === 'auto' && isSteady)) return speaks
    return Math.min(networkLevel.now, speaks)
  }

  #whyNot(level: number): string | undefined {
    const { role, networkLevel, supportedLevels } = this.#needs
    const { now } = networkLevel
    if (level <= now)
      return `the cluster is already at feature level ${now}${level < now ? ', and the level cannot be lowered' : ''}`
    if (level > supportedLevels.newest)
      return `this version of JWP supports feature levels up to ${supportedLevels.newest}: upgrade all servers`
    if (role.isOrphan)
      return "this server is disconnected from its cluster and cannot check the other servers' versions: nothing was changed"
    const whole = supportedLevels.whole()
    return whole.speaks < level ? whyTooOld(level, whole) : undefined
  }

  #publish(change: LevelBody, whenApplied: (index: number) => void): void {
    const { ownEntries, platform } = this.#needs
    ownEntries.publish('level', platform.encodeUtf8(JSON.stringify(change)), whenApplied)
  }
}
