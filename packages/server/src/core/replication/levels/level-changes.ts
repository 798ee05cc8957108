/**
 * Raises the cluster's feature level through a log entry. An operator can request that at any server. The root does it
 * automatically if `--level` says so, or after a tree with a higher level has merged into this one.
 */
import { whyTooOld, type LevelBody } from '@jwp/protocol'
import type { LogParts } from '../log/parts.js'

/** How long membership must be stable for `--level auto`, so that a restarting old server is not locked out. */
const steadyMs = 60_000
const checkEveryMs = 1_000

export class LevelChanges {
  #isUnderWay = false
  #nextCheckMs = 0
  /** The tree's state at the last check, and since when it has held. */
  #seen = ''
  #sinceMs = 0

  constructor(private readonly needs: LogParts) {}

  /** @param request the shell's request id, echoed in the answer */
  make(request: number, change: LevelBody): void {
    const { outbox, ownEntries } = this.needs
    const info = this.#whyNot(change.level)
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

  #whyNot(level: number): string | undefined {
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
