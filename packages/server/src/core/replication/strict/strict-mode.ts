/**
 * Strict mode (docs/internals/strict-mode.md). Begins a term that the clock has granted, steps down for a later one, and
 * passes tree changes to its components.
 */
import {
  epochNumber,
  serverNameOf,
  type Address,
  type LogIndex,
  type Position,
  type ServerMessageOf,
} from '@jwp/protocol'
import type { Standing, StrictJoin, StrictStatus } from '@jwp/protocol/internal'
import { earliest } from '../../base/earliest.js'
import type { StrictOptions } from '../../base/options.js'
import type { Effects } from '../../base/outbox.js'
import type { Shared } from '../../base/shared.js'
import type { Commit } from '../commit/commit.js'
import type { Founding } from '../election/founding.js'
import type { ParentSearch } from '../election/parent-search.js'
import type { StopEffect } from '../election/stop-code.js'
import type { StrictElection } from '../election/strict-election.js'
import type { ChildHandover } from '../joining/child-handover.js'
import type { Stranger, StrictJoining } from '../joining/strict-joining.js'
import type { Topology } from '../joining/topology.js'
import type { Log } from '../log/log.js'
import type { Children } from '../tree/children.js'
import type { Deadpool } from '../tree/deadpool.js'
import type { RoleKeeper } from '../tree/role.js'
import type { ParentFound, TreeListener } from '../tree/tree-listener.js'
import { Arbiter, type ArbiterNeeds, type RecordAnswer } from './arbiter.js'
import { Availability, type AvailabilityNeeds } from './availability.js'
import { BlockedRoot, type BlockedRootNeeds } from './blocked-root.js'
import { ClusterMode, type ClusterModeNeeds } from './cluster-mode.js'
import { LoneServer, type LoneServerNeeds } from './lone-server.js'
import { MemberSet, type MemberSetNeeds } from './member-set.js'
import { MoveUp, type MoveUpNeeds } from './move-up.js'
import { QuorumCheck, type QuorumCheckNeeds } from './quorum-check.js'
import { ReachCheck, type ReachCheckNeeds } from './reach-check.js'
import { Recovery, type RecoveryNeeds } from './recovery.js'
import { Takeover, type TakeoverNeeds } from './takeover.js'

/** Its components share these. */
type ComponentNeeds = ClusterModeNeeds &
  ArbiterNeeds &
  LoneServerNeeds &
  RecoveryNeeds &
  ReachCheckNeeds &
  MemberSetNeeds &
  TakeoverNeeds &
  AvailabilityNeeds &
  BlockedRootNeeds &
  MoveUpNeeds &
  QuorumCheckNeeds

export type StrictModeNeeds = OwnNeeds & Omit<ComponentNeeds, OwnComponent>

type OwnComponent =
  'arbiter' | 'clusterMode' | 'lone' | 'members' | 'reachCheck' | 'recovery' | 'rootHasFreeSlot'

interface OwnNeeds extends Pick<Shared, 'options' | 'self' | 'turnChanges'> {
  readonly outbox: Effects<StopEffect>
  readonly children: Pick<Children, 'all' | 'count' | 'drop' | 'treeSize'>
  readonly deadpool: Pick<Deadpool, 'isAskingRemembered' | 'knows' | 'path'>
  readonly commit: Pick<Commit, 'index'>
  readonly founding: Pick<Founding, 'found'>
  readonly search: Pick<ParentSearch, 'end'>
  readonly topology: Pick<Topology, 'announce'>
  readonly childHandover: Pick<ChildHandover, 'stepDown'>
  readonly log: Pick<Log, 'epochAt'>
  readonly role: Pick<RoleKeeper, 'allows' | 'isLeaving' | 'isOrphan' | 'isRoot' | 'parentLink'>
}

const otherHome =
  "The cluster was founded on loopback, so it keeps its record in the state folder of its first server's user. Start this server as that user on that machine, or restart all servers with -lh HOST and a clock"

export class StrictMode implements TreeListener, StrictElection, StrictJoining {
  readonly clusterMode: ClusterMode
  readonly arbiter: Arbiter
  readonly lone: LoneServer
  readonly reachCheck: ReachCheck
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
  /** This server has just joined its cluster, and is trying the record's home. */
  #isTryingHome = false
  /** Callbacks that wait for the pending request to the clock. */
  readonly #checks: ((fault: string | undefined) => void)[] = []

  constructor(
    private readonly needs: StrictModeNeeds,
    given: StrictOptions,
  ) {
    const clusterMode = (this.clusterMode = new ClusterMode(needs, given))
    const arbiter = (this.arbiter = new Arbiter({ ...needs, clusterMode }))
    const common = { ...needs, clusterMode, arbiter }
    this.lone = new LoneServer(common)
    this.members = new MemberSet(common)
    this.takeover = new Takeover({ ...common, lone: this.lone, recovery: new Recovery(common) })
    this.reachCheck = new ReachCheck(common)
    this.availability = new Availability({ ...common, reachCheck: this.reachCheck })
    this.blockedRoot = new BlockedRoot({ ...common, members: this.members })
    this.moveUp = new MoveUp(needs)
    this.quorumCheck = new QuorumCheck({
      ...common,
      rootHasFreeSlot: () => this.#above?.hasFreeSlot === true,
    })
  }

  /** Call once the data folder is loaded. @returns why this server cannot run, if it cannot */
  start(): string | undefined {
    const whyNot = this.clusterMode.restore()
    this.lone.searchBegins()
    this.takeover.parentLost()
    // The first clients wait for the cluster, instead of being refused.
    if (this.clusterMode.home !== undefined) this.availability.service = 'paused'
    return whyNot
  }

  get join(): StrictJoin {
    const { member, cluster, state } = this.arbiter
    const { home, isUndecided } = this.clusterMode
    const join = { member, cluster, term: isUndecided ? 0 : state.term }
    if (home === undefined) return join
    return this.needs.deadpool.isAskingRemembered ? { ...join, home, isReturning: true } : { ...join, home }
  }

  met(address: Address, stranger: Stranger): string | undefined {
    const { deadpool, self } = this.needs
    const { strict, hasLog } = stranger
    if (strict?.isReturning === true && !deadpool.knows(address))
      return `${self.address.name} does not know ${address.name}`
    const isOfCluster = strict === undefined ? hasLog : strict.cluster !== undefined
    const whyApart =
      this.clusterMode.isUndecided && isOfCluster ? this.lone.foundBy(address, stranger) : undefined
    return whyApart && `${self.address.name} cannot join the cluster of ${address.name}: ${whyApart}`
  }

  whyNotAdmit(): { readonly info: string | undefined } | undefined {
    return this.lone.askedToAdmit() ? undefined : { info: this.arbiter.fault }
  }

  deniedForMode(): boolean {
    // The servers of the previous run may have nothing to do with this one.
    const adopts = this.clusterMode.isUndecided && !this.needs.deadpool.isAskingRemembered
    if (adopts) this.clusterMode.becomeAvailable()
    return adopts
  }

  get position(): Pick<Position, 'mayClaim' | 'recordVersion' | 'treeSize'> {
    const { arbiter, takeover, needs } = this
    return {
      recordVersion: arbiter.state.version,
      mayClaim: takeover.isCandidate,
      treeSize: needs.children.treeSize(),
    }
  }

  get promotedTerm(): number | undefined {
    return this.arbiter.record?.promotedTerm
  }

  get standing(): Standing | undefined {
    const { role } = this.needs
    const { record, state } = this.arbiter
    const { wantsChildren = false, hasFreeSlot } = (role.isRoot ? this.members : this.#above) ?? {}
    const { service } = this.availability
    return (
      record && {
        key: state.key,
        ...(state.home && { home: state.home }),
        record,
        service,
        trouble: this.#fault,
        wantsChildren,
        hasFreeSlot,
      }
    )
  }

  get status(): StrictStatus {
    const { record, state } = this.arbiter
    const members = record?.members.map(serverNameOf) ?? []
    const { service } = this.availability
    const { home, minInSync, isUndecided } = this.clusterMode
    const survey = this.needs.role.isRoot && home !== 'file' && !isUndecided ? this.arbiter.survey.status : {}
    return {
      ...(home && { home }),
      minInSync,
      term: state.term,
      members,
      service,
      trouble: this.#fault,
      ...survey,
    }
  }

  get #fault(): string | undefined {
    const { role } = this.needs
    if (!role.isRoot) return role.isOrphan ? this.takeover.whyWaiting : this.#above?.trouble
    return this.availability.service === 'on' ? this.arbiter.fault : this.#whyStalled
  }

  get #whyStalled(): string | undefined {
    const why = this.members.whyStalled
    const { fault } = this.arbiter
    return why !== undefined && fault !== undefined ? `${why}; ${fault}` : why
  }

  sawTerm(term: number): void {
    const { role, childHandover } = this.needs
    if (!role.isRoot || term <= this.arbiter.state.term) return
    childHandover.stepDown()
    this.arbiter.follow(term)
  }

  wouldLoseCommitted({ strict }: ServerMessageOf<'AUTHENTICATION_SUCCESS'>, common: LogIndex): boolean {
    const { commit, log } = this.needs
    if (common >= commit.index || this.arbiter.cluster === undefined) return false
    return epochNumber(log.epochAt(commit.index)!) >= strict!.record.promotedTerm
  }

  parentFound({ answer }: ParentFound): void {
    const isNew = this.clusterMode.isUndecided
    this.learned(answer.strict!)
    this.#isTryingHome = isNew && this.clusterMode.home !== undefined
    if (this.#isTryingHome) {
      this.arbiter.retryNow()
      this.arbiter.refresh(0)
    }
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
    this.#isTryingHome = false
    this.moveUp.follow(undefined)
    this.availability.neighbourLost()
    if (this.needs.options.timing.timeBeforeReconnectMs > 0) this.availability.pauseNow()
    this.lone.searchBegins()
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

  recordAnswered(answer: RecordAnswer): void {
    const { role, search, founding, childHandover } = this.needs
    const { term, version, home } = this.arbiter.state
    const wasAsking = this.arbiter.nextDeadlineMs() !== undefined
    this.arbiter.answered(answer)
    const hasEnded = wasAsking && this.arbiter.nextDeadlineMs() === undefined
    if (hasEnded) this.#endChecks()
    if (hasEnded && answer.info !== undefined) this.lone.recordFailed(answer.info)
    if (hasEnded && this.#isTryingHome) this.#homeTried()
    if (role.isRoot && version === 0 && this.arbiter.state.version > 0) this.lone.recordCreated()
    // A lost record is created anew in an election, which shows that no member has another root.
    if (role.isRoot && home !== undefined && this.arbiter.isLost) return childHandover.stepDown()
    // Step down on a later term, or if the clock's stored state was rolled back, which may have let another server
    // become root.
    if (role.isRoot && (this.arbiter.state.term > term || this.arbiter.isRolledBack))
      return childHandover.stepDown()
    // This root has resumed its old term, but the clock has applied its earlier request for the next term after all.
    if (role.isRoot && this.takeover.grantedTerm !== undefined) childHandover.stepDown()
    const granted = role.allows('found') ? this.takeover.grantedTerm : undefined
    if (granted !== undefined) {
      this.arbiter.follow(granted)
      search.end(undefined)
      founding.found({ isCertainlyAlone: this.takeover.isAlone }, granted)
    } else if (hasEnded) this.takeover.asked()
  }

  /** A server that cannot use the record could never replace the root. A clock may only be down for a moment. */
  #homeTried(): void {
    const { outbox } = this.needs
    const { fault } = this.arbiter
    this.#isTryingHome = false
    if (fault === undefined) return
    if (this.clusterMode.home === 'clock')
      return outbox.report({ event: 'warning', info: `this server could not replace the root now: ${fault}` })
    outbox.push({ type: 'stop', exitCode: 4, info: `${fault}. ${otherHome}` })
  }

  /** @param done gets why the cluster needs this server, or undefined if it can be stopped */
  checkReplaceable(done: (whyNeeded: string | undefined) => void): void {
    this.#checkRecord((fault) => {
      if (fault === undefined) this.quorumCheck.begin(done)
      else done(`the cluster cannot commit without this server until its record can be changed: ${fault}`)
    })
  }

  /**
   * Checks that the cluster record at the clock can be updated, which replacing the root or one of its children
   * requires. It asks the clock afresh, because the root's last read may be seconds old.
   * @param done gets the reason if the record cannot be updated
   */
  #checkRecord(done: (fault: string | undefined) => void): void {
    const { role, deadpool } = this.needs
    if (role.isOrphan || deadpool.path.length > 1 || this.clusterMode.isUndecided) return done(undefined)
    this.#checks.push(done)
    this.arbiter.retryNow()
    this.arbiter.refresh(0)
  }

  #endChecks(): void {
    const above = this.#above?.service === 'on' ? this.#above.trouble : undefined
    for (const done of this.#checks.splice(0)) done(this.arbiter.fault ?? above)
  }

  promote(request: number): void {
    const { role, outbox, deadpool, childHandover } = this.needs
    const root = deadpool.path.at(-1)?.address.name
    const info = role.isLeaving
      ? 'this server is shutting down'
      : role.parentLink !== undefined
        ? `this server has a root, ${root}`
        : role.isRoot && (this.arbiter.fault === undefined || this.arbiter.shown === undefined)
          ? `this server is already the root${this.#fault === undefined ? '' : `: ${this.#fault}`}`
          : undefined
    if (info !== undefined) return outbox.push({ type: 'answer-operator', request, info })
    if (role.isRoot) childHandover.stepDown()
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
    this.reachCheck.tick()
  }

  /** Each turn, after the commit index has advanced. */
  review(): void {
    const { role, topology, children, outbox } = this.needs
    if (role.parentLink !== undefined) return
    if (role.isRoot) this.#reviewAsRoot()
    const why = role.isRoot ? this.#whyStalled : this.takeover.whyWaiting
    this.availability.review(why, why !== undefined && role.isRoot && this.members.areAllAttached)
    const { standing } = this
    if (!isSame(standing, this.#announced)) topology.announce()
    this.#announced = standing
    const { service } = this.availability
    const warning = role.isRoot && service === 'on' ? this.arbiter.fault : undefined
    if (warning !== undefined && this.#warned === undefined) {
      const effect = this.clusterMode.isUndecided
        ? 'no server can join'
        : 'a failure would now stop the cluster'
      outbox.report({ event: 'warning', info: `${effect}: ${warning}` })
    }
    this.#warned = warning
    // This server has found no root in time, so disconnect its children. They may reach a root that it cannot, or
    // become root themselves, which they try only without a parent.
    const hasNoChance = service === 'off' || this.availability.isOverdue || !this.takeover.mayClaim
    if (role.isOrphan && service !== 'on' && hasNoChance)
      for (const child of [...children.all()]) children.drop(child, 'this server has no root')
  }

  #reviewAsRoot(): void {
    const { children, outbox, turnChanges, childHandover } = this.needs
    if (this.clusterMode.isUndecided) return this.lone.review()
    this.members.review()
    const why = this.blockedRoot.review()
    if (why === undefined) return
    outbox.report({ event: 'warning', info: `cannot commit as the root: ${this.members.whyStalled}; ${why}` })
    if (children.count > 0) this.availability.serverReached()
    turnChanges.note()
    childHandover.stepDown()
  }

  nextDeadlineMs(): number | undefined {
    const requests = earliest(this.arbiter.nextDeadlineMs(), this.quorumCheck.nextDeadlineMs())
    const own = earliest(
      requests,
      earliest(this.availability.nextDeadlineMs(), this.reachCheck.nextDeadlineMs()),
    )
    if (!this.needs.role.isRoot) return earliest(own, this.moveUp.nextDeadlineMs())
    if (this.clusterMode.isUndecided) return earliest(own, this.lone.nextDeadlineMs())
    return earliest(own, earliest(this.members.nextDeadlineMs(), this.blockedRoot.nextDeadlineMs()))
  }
}

const isSame = (a: Standing | undefined, b: Standing | undefined): boolean =>
  a?.record === b?.record &&
  a?.service === b?.service &&
  a?.trouble === b?.trouble &&
  a?.wantsChildren === b?.wantsChildren &&
  a?.hasFreeSlot === b?.hasFreeSlot
