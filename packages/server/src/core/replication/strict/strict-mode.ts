/** Strict mode (docs/internals/strict-mode.md): connects its components to the tree. */
import { epochNumber, serverNameOf, type LogIndex, type ServerMessageOf } from '@jwp/protocol'
import type { Standing, StrictJoin, StrictStatus } from '@jwp/protocol/internal'
import { earliest } from '../../base/earliest.js'
import type { InSyncChildren } from '../commit/in-sync-children.js'
import type { LogParts } from '../log/parts.js'
import type { ParentFound, TreeListener } from '../tree/tree-listener.js'
import { Arbiter, type RecordAnswer } from './arbiter.js'
import { Availability } from './availability.js'
import { BlockedRoot } from './blocked-root.js'
import { MemberSet } from './member-set.js'
import { MoveUp, type MoveUpNeeds } from './move-up.js'
import { QuorumCheck } from './quorum-check.js'
import { Takeover } from './takeover.js'

/** The feature level that introduced strict mode. */
const strictLevel = 5

export interface StrictModeNeeds extends LogParts, Pick<MoveUpNeeds, 'moveTo' | 'pollRequest'> {
  readonly minInSync: number
  readonly freshKey: string
  readonly inSync: InSyncChildren
  /** Ends the search, and begins this term. */
  readonly found: (term: number) => void
  readonly stepDown: () => void
  /** Sends the current strict-mode state to the children. */
  readonly announce: () => void
}

export class StrictMode implements TreeListener {
  readonly arbiter: Arbiter
  readonly members: MemberSet
  readonly takeover: Takeover
  readonly availability: Availability
  readonly blockedRoot: BlockedRoot
  readonly moveUp: MoveUp
  readonly quorumCheck: QuorumCheck
  /** The last strict-mode state that the parent sent. */
  #above: Standing | undefined
  #announced: Standing | undefined
  #warned: string | undefined
  /** Callbacks that wait for the pending request to the clock. */
  readonly #checks: ((trouble: string | undefined) => void)[] = []

  constructor(private readonly needs: StrictModeNeeds) {
    this.arbiter = new Arbiter(needs)
    this.members = new MemberSet({ ...needs, arbiter: this.arbiter })
    this.takeover = new Takeover({ ...needs, arbiter: this.arbiter })
    this.availability = new Availability({ ...needs, arbiter: this.arbiter })
    this.blockedRoot = new BlockedRoot({ ...needs, arbiter: this.arbiter, members: this.members })
    this.moveUp = new MoveUp(needs)
    this.quorumCheck = new QuorumCheck({ ...needs, rootHasFreeSlot: () => this.#above?.hasFreeSlot === true })
    // Require the feature level of strict mode. Older releases would ignore the mode, and this keeps them from
    // accepting this server or opening its data folder.
    needs.clusterLevel.saw(strictLevel)
  }

  get join(): StrictJoin {
    const { member, cluster, state } = this.arbiter
    return { member, cluster, term: state.term }
  }

  /** The state to send to the children. Undefined if this server has never been in the cluster, and so has none. */
  get standing(): Standing | undefined {
    const { role } = this.needs
    const { record, state } = this.arbiter
    const { wantsChildren = false, hasFreeSlot } = (role.isRoot ? this.members : this.#above) ?? {}
    const { service } = this.availability
    return record && { key: state.key, record, service, trouble: this.#trouble, wantsChildren, hasFreeSlot }
  }

  get status(): StrictStatus {
    const { record, state } = this.arbiter
    const members = record?.members.map(serverNameOf) ?? []
    const { service } = this.availability
    const { minInSync, role } = this.needs
    const survey = role.isRoot ? this.arbiter.survey.status : {}
    return { minInSync, term: state.term, members, service, trouble: this.#trouble, ...survey }
  }

  get #trouble(): string | undefined {
    const { role } = this.needs
    if (!role.isRoot) return role.isOrphan ? this.takeover.whyWaiting : this.#above?.trouble
    return this.availability.service === 'on' ? this.arbiter.trouble : this.#whyStalled
  }

  get #whyStalled(): string | undefined {
    const [why, { trouble }] = [this.members.whyStalled, this.arbiter]
    return why !== undefined && trouble !== undefined ? `${why}; ${trouble}` : why
  }

  /** Another server of the cluster has followed this term. */
  sawTerm(term: number): void {
    const { role, stepDown } = this.needs
    if (!role.isRoot || term <= this.arbiter.state.term) return
    stepDown()
    this.arbiter.follow(term)
  }

  /** Whether attaching would truncate committed entries, other than by an operator's decision. */
  wouldLose({ strict }: ServerMessageOf<'AUTHENTICATION_SUCCESS'>, common: LogIndex): boolean {
    const { commit, log } = this.needs
    if (common >= commit.index || this.arbiter.cluster === undefined) return false
    return epochNumber(log.epochAt(commit.index)!) >= strict!.record.promotedTerm
  }

  parentFound({ answer }: ParentFound): void {
    this.learned(answer.strict!)
    this.takeover.parentFound()
    this.blockedRoot.reset()
  }

  learned(standing: Standing): void {
    this.#above = standing
    this.arbiter.adopt(standing)
    this.availability.follow(standing.service, standing.trouble)
    this.moveUp.follow(standing)
  }

  parentLost(): void {
    this.#above = undefined
    this.moveUp.follow(undefined)
    this.availability.neighbourLost()
    this.takeover.parentLost()
  }

  childLost(): void {
    if (this.needs.role.isRoot) this.availability.neighbourLost()
  }

  becameRoot(): void {
    this.arbiter.survey.reset()
    this.members.becameRoot()
    this.takeover.becameRoot()
    this.blockedRoot.reset()
  }

  answered(answer: RecordAnswer): void {
    const { role, found, stepDown } = this.needs
    const { term } = this.arbiter.state
    const wasAsking = this.arbiter.nextDeadlineMs() !== undefined
    this.arbiter.answered(answer)
    const hasEnded = wasAsking && this.arbiter.nextDeadlineMs() === undefined
    if (hasEnded) this.#endChecks()
    // Step down on a later term, or if the clock's stored state was rolled back, which may have let another server
    // become root.
    if (role.isRoot && (this.arbiter.state.term > term || this.arbiter.isRolledBack)) return stepDown()
    // This root has resumed its old term, but the clock has applied its earlier request for the next term after all.
    if (role.isRoot && this.takeover.grantedTerm !== undefined) stepDown()
    const granted = role.allows('found') ? this.takeover.grantedTerm : undefined
    if (granted !== undefined) {
      this.arbiter.follow(granted)
      found(granted)
    } else if (hasEnded) this.takeover.asked()
  }

  /** @param done gets why the cluster needs this server, or undefined if it can be stopped */
  checkReplaceable(done: (whyNeeded: string | undefined) => void): void {
    this.#checkRecord((trouble) => {
      if (trouble === undefined) this.quorumCheck.begin(done)
      else done(`the cluster cannot commit without this server until its record can be changed: ${trouble}`)
    })
  }

  /**
   * Checks that the cluster record at the clock can be updated, which replacing the root or one of its children
   * requires. It asks the clock afresh, because the root's last read may be seconds old.
   * @param done gets the reason if the record cannot be updated
   */
  #checkRecord(done: (trouble: string | undefined) => void): void {
    const { role, deadpool } = this.needs
    if (role.isOrphan || deadpool.path.length > 1) return done(undefined)
    this.#checks.push(done)
    this.arbiter.retryNow()
    this.arbiter.refresh(0)
  }

  #endChecks(): void {
    const above = this.#above?.service === 'on' ? this.#above.trouble : undefined
    for (const done of this.#checks.splice(0)) done(this.arbiter.trouble ?? above)
  }

  promote(request: number): void {
    const { role, outbox, deadpool, stepDown } = this.needs
    const root = deadpool.path.at(-1)?.address.name
    const info = role.isLeaving
      ? 'this server is shutting down'
      : role.parentLink !== undefined
        ? `this server has a root, ${root}`
        : role.isRoot && (this.arbiter.trouble === undefined || this.arbiter.shown === undefined)
          ? `this server is already the root${this.#trouble === undefined ? '' : `: ${this.#trouble}`}`
          : undefined
    if (info !== undefined) return outbox.push({ type: 'answer-operator', request, info })
    if (role.isRoot) stepDown()
    this.takeover.promote(request)
  }

  tick(): void {
    const wasAsking = this.arbiter.nextDeadlineMs() !== undefined
    this.arbiter.tick()
    if (wasAsking && this.arbiter.nextDeadlineMs() === undefined) {
      this.#endChecks()
      this.takeover.asked()
    }
    this.moveUp.tick()
    this.quorumCheck.tick()
  }

  /** Each turn, after the commit index has advanced. */
  review(): void {
    const { role, announce, children, outbox } = this.needs
    if (role.parentLink !== undefined) return
    if (role.isRoot) this.#reviewAsRoot()
    const why = role.isRoot ? this.#whyStalled : this.takeover.whyWaiting
    this.availability.review(why, why !== undefined && role.isRoot && this.members.areAllAttached)
    const { standing } = this
    if (!isSame(standing, this.#announced)) announce()
    this.#announced = standing
    const { service } = this.availability
    const warning = role.isRoot && service === 'on' ? this.arbiter.trouble : undefined
    if (warning !== undefined && this.#warned === undefined)
      outbox.report({ event: 'warning', info: `a failure would now stop the cluster: ${warning}` })
    this.#warned = warning
    // This server has found no root in time, so disconnect its children. They may reach a root that it cannot, or
    // become root themselves, which they try only without a parent.
    if (role.isOrphan && (service === 'off' || (service === 'paused' && !this.takeover.mayClaim)))
      for (const child of [...children.all()]) children.drop(child, 'this server has no root')
  }

  #reviewAsRoot(): void {
    const { children, outbox, turnChanges, stepDown } = this.needs
    this.members.review()
    const why = this.blockedRoot.review()
    if (why === undefined) return
    outbox.report({ event: 'warning', info: `cannot commit as the root: ${this.members.whyStalled}; ${why}` })
    if (children.count > 0) this.availability.serverReached()
    turnChanges.note()
    stepDown()
  }

  nextDeadlineMs(): number | undefined {
    const requests = earliest(this.arbiter.nextDeadlineMs(), this.quorumCheck.nextDeadlineMs())
    const own = earliest(requests, this.availability.nextDeadlineMs())
    if (!this.needs.role.isRoot) return earliest(own, this.moveUp.nextDeadlineMs())
    return earliest(own, earliest(this.members.nextDeadlineMs(), this.blockedRoot.nextDeadlineMs()))
  }
}

const isSame = (a: Standing | undefined, b: Standing | undefined): boolean =>
  a?.record === b?.record &&
  a?.service === b?.service &&
  a?.trouble === b?.trouble &&
  a?.wantsChildren === b?.wantsChildren &&
  a?.hasFreeSlot === b?.hasFreeSlot
