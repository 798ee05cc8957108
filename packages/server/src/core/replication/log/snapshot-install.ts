/**
 * Our log and the parent's have too little in common to go on from: what we lack is no longer kept. We install its
 * snapshot: its baseline and the tables under it replace all that we have, at once and as a whole.
 */
import {
  type LogIndex,
  type PublisherId,
  type PublisherMark,
  type ServerMessageOf,
  lineageEnd,
  maxSnapshotBytes,
} from '@jwp/protocol'
import type { ParentFound, TreeListener } from '../tree/tree-listener.js'
import type { LogIntake } from './log-intake.js'
import { restoring, type DroppedBranch } from './publisher-numbers.js'
import { SnapshotIntake } from './snapshot-intake.js'
import type { Snapshot } from './snapshot-parts.js'
import type { Truncation } from './truncation.js'
import type { Uplink } from './uplink.js'
import type { LogParts } from './parts.js'

export interface SnapshotInstallNeeds extends LogParts {
  readonly truncation: Pick<Truncation, 'truncateTo'>
  readonly intake: Pick<LogIntake, 'acknowledgeAll'>
  readonly uplink: Pick<Uplink, 'again'>
}

/** Keeps a `skip` entry small. */
const maxOriginTerms = 100

export class SnapshotInstall implements TreeListener {
  #intake: SnapshotIntake
  /** What we keep begins beyond what we have in common with the root's log: only a snapshot can follow. */
  #isDue = false
  /** The parent's log has begun: what comes before it comes no more. */
  #isLate = false
  #common: LogIndex = 0

  constructor(private readonly needs: SnapshotInstallNeeds) {
    this.#intake = this.#newIntake()
  }

  /** Tables within their quotas must fit, or a client could keep servers from joining. */
  #newIntake(): SnapshotIntake {
    const { quotaMemoryBytes = 0, retainedBytes } = this.needs.options.limits
    return new SnapshotIntake(Math.max(maxSnapshotBytes, quotaMemoryBytes + 2 * retainedBytes))
  }

  /** A snapshot is to come, or is coming: our log is not the tree's, and will be no more. */
  get isWaiting(): boolean {
    return this.#isDue || !this.#intake.isEmpty
  }

  /** Of what we have applied the tree has the same up to here, for certain. */
  get agreedUpTo(): LogIndex {
    return this.isWaiting ? this.#common : Infinity
  }

  parentFound({ common }: Pick<ParentFound, 'common'>): void {
    this.parentLost()
    this.#isDue = common < this.needs.log.base
    this.#isLate = false
    this.#common = common
  }

  /** What has come of a snapshot is good for nothing without the rest. */
  parentLost(): void {
    this.#isDue = false
    this.#intake = this.#newIntake()
  }

  /** @throws RangeError when a snapshot has to come first */
  logBegins(): void {
    if (this.isWaiting) throw new RangeError('LOG comes where a SNAPSHOT is due')
    this.#isLate = true
  }

  /** @throws RangeError when it is unexpected */
  partReceived(message: ServerMessageOf<'SNAPSHOT_PART'>): void {
    this.#mayCome()
    this.#intake.add(message)
  }

  /** @throws RangeError when it is unexpected, or is not whole */
  snapshotReceived(message: ServerMessageOf<'SNAPSHOT'>): void {
    this.#mayCome()
    if (lineageEnd(message.lineage) !== message.index)
      throw new RangeError('SNAPSHOT ends elsewhere than its lineage')
    const snapshot = this.needs.host.tables.checked(this.#intake.complete(message))
    this.#isDue = false
    this.#isLate = true
    this.#install(snapshot)
  }

  #mayCome(): void {
    if (this.#isLate) throw new RangeError('SNAPSHOT comes after the log has begun')
  }

  #install(snapshot: Snapshot): void {
    const { log, truncation, followers, projections, persistence, intake, children, uplink } = this.needs
    const { deadpool, host } = this.needs
    const common = log.commonWith(snapshot.lineage)
    const truncated = truncation.truncateTo(common)
    const droppedBefore = log.baseline().marks
    const living = this.#numbersOfTheLiving()
    // What this server has dropped of the common part is lost to no server, even if its publisher is forgotten by
    // now.
    const onlyOurs = new Map(common < log.base ? droppedBefore : [])
    const lineage = log.lineageUpTo(log.base).filter(([, last]) => last > common)
    const branch = lineage.length <= maxOriginTerms ? { after: common, lineage } : undefined
    // If our whole log is a prefix of the new one, that lacks a number of ours only because it has expired.
    const origin = common < log.base ? branch : restoring
    const republish = host.tables.beforeSnapshot()
    const commonWithRoot = Math.max(common, this.#common)
    projections.restart({ base: snapshot, common, commonWithRoot, droppedBefore })
    log.restart(snapshot)
    followers.restartAt(snapshot.index)
    persistence.restarted({ ...snapshot, ...log.baseline() })
    if (deadpool.path.length === 1) intake.acknowledgeAll()
    // They follow a log that is no more: they come back at once and get a snapshot of their own.
    for (const child of [...children.all()])
      children.drop(child, 'this server replaces its log by a snapshot')
    this.#unqueueWhatIsIn(snapshot.index)
    projections.endRestart(snapshot.index)
    this.#skipWhatOnlyWeHad(onlyOurs, living, origin)
    republish()
    uplink.again(truncated)
  }

  /**
   * The last numbers of publishers whose next entries are here, or will be. If they were forgotten in the new log
   * while this server was away and could not publish `keep`, they continue from there.
   */
  #numbersOfTheLiving(): Map<PublisherId, number> {
    const { self, log, host, queue } = this.needs
    const living = new Set([self.publisher, ...host.publishers.all(), ...queue.publishers()])
    return new Map([...living].map((publisher) => [publisher, log.lastNumber(publisher)]))
  }

  /** What a snapshot brought into the log comes as no entry that would take it out of the queue. */
  #unqueueWhatIsIn(index: LogIndex): void {
    const { log, queue, host } = this.needs
    for (const publisher of [...queue.publishers()]) {
      const gone = queue.take(publisher, 1, log.lastNumber(publisher))
      const last = gone.at(-1)?.lastN
      if (last !== undefined) host.publishers.logged(publisher, last, index)
    }
  }

  /**
   * Numbers that this server has dropped, and that this log never had: a partition longer than the retention. The gap
   * cannot be filled any more. It is accounted for, so that receivers are told, and what follows need not wait behind
   * it for ever.
   */
  #skipWhatOnlyWeHad(
    dropped: ReadonlyMap<PublisherId, number>,
    living: ReadonlyMap<PublisherId, number>,
    origin: DroppedBranch | typeof restoring | undefined,
  ): void {
    const { log, ownEntries, outbox } = this.needs
    const isAhead = ([publisher, last]: PublisherMark): boolean => last > log.lastNumber(publisher)
    const loggedOf = (publisher: PublisherId): number =>
      log.lastNumber(publisher) || this.needs.host.expiredPublishers.duplicatesUpTo(publisher)
    const lost = [...dropped].filter(([publisher, last]) => last > loggedOf(publisher))
    // A live publisher has come at least as far as what was dropped of it here.
    ownEntries.skip([...new Map([...dropped, ...living])].filter(isAhead), origin)
    if (lost.length === 0) return
    const count = lost.reduce((sum, [publisher, last]) => sum + last - loggedOf(publisher), 0)
    outbox.report({ event: 'history-lost', count, publishers: lost.length })
  }
}
