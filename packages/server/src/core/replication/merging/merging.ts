/**
 * The entry to this folder: its components, as the pipeline and joining see them.
 *
 * A merge works like any other reattachment. Roots find each other (`other-trees.ts`) and compare their logs
 * (`seniority.ts`). The losing (junior) root attaches to the winning (senior) one, truncates its log to the common
 * prefix (`pipeline/truncation.ts`), and resends the truncated entries, except those that a ban or purge forbids
 * (`revocations-first.ts`). Entries from an unrelated log must first pass the cluster's ACLs (`quarantine.ts`).
 */
import type {
  Address,
  EntryRun,
  Lineage,
  LinkId,
  LogIndex,
  LogRun,
  RefusalReason,
  ServerMessageOf,
} from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { Log } from '../log/log.js'
import type { Forks } from '../pipeline/forks.js'
import type { MergeHost } from './host.js'
import type { MergeRetention } from './merge-retention.js'
import type { Origins } from './origins.js'
import type { OtherTrees } from './other-trees.js'
import type { Quarantine } from './quarantine.js'
import type { RevocationsFirst } from './revocations-first.js'
import { holdsMoreThan, type Seniority } from './seniority.js'

type Authenticate = ServerMessageOf<'AUTHENTICATE'>
type Check = ServerMessageOf<'CHECK'>

export interface MergingNeeds extends Pick<Shared, 'options'> {
  readonly host: Pick<MergeHost, 'mergeScreen' | 'screening'>
  readonly origins: Pick<Origins, 'ageOf' | 'own' | 'senior'>
  readonly mergeRetention: Pick<MergeRetention, 'check' | 'forReport' | 'keepsLog' | 'learned'>
  readonly seniority: Pick<Seniority, 'mergeLength' | 'weAreJuniorTo' | 'yieldsTo'>
  readonly otherTrees: Pick<OtherTrees, 'askToMerge' | 'expectDefection' | 'isMerging' | 'lost'>
  readonly quarantine: Pick<Quarantine, 'isOn'>
  readonly revocations: Pick<RevocationsFirst, 'isWaiting' | 'remember' | 'requeued'>
  readonly log: Pick<Log, 'last'>
}

export class Merging implements Forks {
  constructor(private readonly needs: MergingNeeds) {}

  get holdsQueue(): boolean {
    return this.needs.quarantine.isOn || this.needs.revocations.isWaiting
  }

  get isQuarantined(): boolean {
    return this.needs.quarantine.isOn
  }

  overtaken(queued: readonly EntryRun[], by: EntryRun): void {
    this.needs.host.screening.overtaken(queued, by)
  }

  beforeUndo(end: LogIndex): void {
    this.needs.revocations.remember(end)
  }

  requeued(removed: readonly LogRun[]): void {
    this.needs.revocations.requeued(removed)
  }

  keepsLog(): boolean {
    this.needs.mergeRetention.check()
    return this.needs.mergeRetention.keepsLog
  }

  forReport(): { readonly unreachable?: true } {
    return this.needs.mergeRetention.forReport()
  }

  learned(unreachable: boolean): void {
    this.needs.mergeRetention.learned(unreachable)
  }

  get isMerging(): boolean {
    return this.needs.otherTrees.isMerging
  }

  mergeFailed(link: LinkId): void {
    this.needs.otherTrees.lost(link)
  }

  requestFields(isRoot: boolean): ReturnType<Forks['requestFields']> {
    const { seniority, log, origins } = this.needs
    return { length: isRoot ? seniority.mergeLength : log.last, origin: origins.own(), ...this.#revoked() }
  }

  acceptanceFields(common: LogIndex, rootLineage: Lineage): ReturnType<Forks['acceptanceFields']> {
    return { ...this.#revoked(common), age: this.needs.origins.ageOf(rootLineage[0]?.[0]) }
  }

  #revoked(after?: LogIndex): Pick<Authenticate, 'revoked'> {
    const revoked = this.needs.host.mergeScreen.latest(after)
    return revoked === undefined ? {} : { revoked }
  }

  hasRules(): boolean {
    return this.needs.host.screening.hasRules()
  }

  whyApart(requester: Authenticate): string | undefined {
    const { origins, options } = this.needs
    // A strict root never joins another tree. With `--strict`, an unrelated log can only hold an uncommitted first
    // term, which the first root lost in a crash.
    const isNewcomer = options.strict?.home !== undefined && requester.strict?.cluster === undefined
    if (!isNewcomer || origins.senior(requester) !== 'they') return undefined
    return `${requester.name} has the data of an older cluster, which joining would replace: empty its folder, or start it first and let the other servers join it, with empty folders`
  }

  whyRefuse(requester: Authenticate | Check, address: Address | undefined): RefusalReason | undefined {
    const { otherTrees, seniority, origins, options } = this.needs
    if (otherTrees.isMerging) return 'busy'
    // Refuse an orphan whose log is unrelated to ours and older, since joining would replace that log with ours.
    if (options.strict === undefined && !requester.root && origins.senior(requester) === 'they')
      return 'senior'
    if (!requester.root || !seniority.weAreJuniorTo(requester)) return undefined
    if (address !== undefined) otherTrees.askToMerge(address)
    else otherTrees.expectDefection()
    return 'senior'
  }

  yieldsTo(requester: Authenticate, rootLineage: Lineage): boolean {
    if (requester.strict !== undefined) return false
    return holdsMoreThan(rootLineage, requester) || this.needs.seniority.yieldsTo(requester)
  }
}
