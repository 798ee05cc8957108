/**
 * This server's copy of the cluster record (term, root and in-sync members), and its requests to the clock service that
 * stores it. One request is open at a time. Callers repeat theirs until the record shows the outcome, since one without
 * an answer may still be applied.
 */
import {
  recordProofText,
  type ClusterRecord,
  type MemberId,
  type RecordResult,
  type RecordWrite,
  type Standing,
} from '@jwp/protocol/internal'
import type { Shared } from '../../base/shared.js'
import type { StrictState } from '../log/store-change.js'
import type { Persistence } from '../storage/persistence.js'
import { isSameClock, type ClockChoice } from '../time/clock-choice.js'
import { ClockTimeout } from '../time/clock-timeout.js'
import type { RoleKeeper } from '../tree/role.js'
import { ClockSurvey, type ClockSurveyNeeds } from './clock-survey.js'
import type { ClusterMode } from './cluster-mode.js'
import { RecordRequest, type RecordClock, type RecordRequestNeeds } from './record-request.js'

export interface RecordAnswer extends Omit<RecordResult, 'type'> {
  readonly type: 'record-answered'
  /** The record is in a file, whose locks prove that all its members have ended, and that none had a disk. */
  readonly haveMembersEnded?: boolean | undefined
}

/**
 * If the clock service's record of the term, root and members has been rolled back, it is rewritten with its version
 * raised by this much. No compare-and-set based on an earlier record can then succeed.
 */
const fenceGap = 10_000

/**
 * How long replicated clocks may be unable to use the record while etcd elects a leader, counted from the heartbeat
 * timeout. With etcd's default timers, that covers two rounds of voting.
 */
const storeElectionMs = 3_000

export type ArbiterNeeds = OwnNeeds & Omit<RecordRequestNeeds & ClockSurveyNeeds, 'nextNonce'>

interface OwnNeeds extends Pick<Shared, 'options' | 'platform' | 'self' | 'time'> {
  readonly persistence: Pick<Persistence, 'strict'>
  readonly role: Pick<RoleKeeper, 'isRoot' | 'parentLink'>
  readonly clocks: Pick<ClockChoice, 'all'>
  readonly clusterMode: Pick<ClusterMode, 'isUndecided' | 'state'>
}

export class Arbiter {
  /** The newest known copy of this cluster's term, root and members, as stored at the clock service. */
  record: ClusterRecord | undefined
  /**
   * The term, root and members in the clock service's last answer, possibly another cluster's. Undefined if the last
   * request failed, or none was made.
   */
  shown: (Pick<RecordAnswer, 'haveMembersEnded' | 'record'> & { readonly atMs: number }) | undefined
  /** Why the cluster record at the clock cannot be updated at present, or undefined if no problem is known. */
  fault: string | undefined
  /** The clock service last answered with an older version of the cluster's state than this server had already seen. */
  isRolledBack = false
  readonly survey: ClockSurvey
  #request: RecordRequest | undefined
  #nextNonce = 1
  #endedMs = -Infinity
  #notBeforeMs = 0
  /** The clock that answered last comes first. */
  #clocks: readonly RecordClock[] = []
  readonly #requestNeeds: RecordRequestNeeds

  constructor(private readonly needs: ArbiterNeeds) {
    const nextNonce = (): number => this.#nextNonce++
    this.#requestNeeds = { ...needs, nextNonce }
    this.survey = new ClockSurvey({ ...needs, nextNonce })
  }

  get state(): StrictState {
    return this.needs.clusterMode.state
  }

  get member(): MemberId {
    return this.state.member
  }

  /** The cluster's id, or undefined if this data folder has never belonged to a strict cluster. */
  get cluster(): string | undefined {
    return this.state.version === 0 ? undefined : this.#hashedKey
  }

  get #hashedKey(): string {
    return this.needs.platform.sha256Hex(this.state.key)
  }

  /** The record's home has answered that it has none, although this cluster had one. */
  get isLost(): boolean {
    return this.state.version > 0 && this.shown !== undefined && this.shown.record === undefined
  }

  /** This cluster's record, if its home has shown it since that time and has not failed afterwards. */
  recordShownSince(sinceMs: number): ClusterRecord | undefined {
    const { shown, fault } = this
    const isCurrent = shown !== undefined && shown.atMs >= sinceMs && fault === undefined
    return isCurrent && shown.record?.cluster === this.cluster ? shown.record : undefined
  }

  /** A server that has never had a peer begins a term. Its record exists only here, with the version 0. */
  beginAlone(term: number): void {
    const { self, persistence } = this.needs
    const { member } = this
    const root = { id: self.id, member, host: self.address.host, port: self.address.port }
    this.record = { cluster: this.#hashedKey, version: 0, term, root, members: [member], promotedTerm: term }
    persistence.strict = { ...this.state, term }
  }

  /**
   * How much longer than usual it is worth waiting for the record. The host that has failed may also have led etcd, and
   * no server can do better until etcd has a new leader.
   */
  get patienceMs(): number {
    return this.state.home !== 'file' && this.needs.clocks.all.length > 1 ? storeElectionMs : 0
  }

  /** Reads the cluster's term, root and members from the clock service, unless that was done within `everyMs`. */
  refresh(everyMs: number): void {
    if (this.needs.clusterMode.isUndecided) return
    if (this.needs.time.nowMs >= (this.refreshAtMs(everyMs) ?? Infinity)) this.#ask(undefined)
  }

  refreshAtMs(everyMs: number): number | undefined {
    return this.#request === undefined ? Math.max(this.#notBeforeMs, this.#endedMs + everyMs) : undefined
  }

  /** Does nothing while another write is open, or shortly after a failure. */
  write(ifVersion: number, record: Omit<ClusterRecord, 'cluster'>): void {
    const { time, platform, self } = this.needs
    if (this.#request?.write !== undefined || time.nowMs < this.#notBeforeMs) return
    const proof = ifVersion === 0 ? platform.sha256Hex(recordProofText(self.address.secret)) : undefined
    this.#ask({ key: this.state.key, ifVersion, record: { ...record, cluster: this.#hashedKey }, proof })
  }

  /** Ends the pause after a failure. */
  retryNow(): void {
    this.#notBeforeMs = 0
  }

  answered({ nonce, record, info, etcd, haveMembersEnded }: RecordAnswer): void {
    const { role, time } = this.needs
    const request = this.#request
    this.survey.answered({ nonce, info })
    const clock = request?.answered(nonce, info)
    if (request === undefined || clock === undefined) this.#endIfFailed()
    else {
      this.#end(this.#faultOf(record, request, clock))
      this.#clocks = [clock, ...this.#clocks.filter((other) => other !== clock)]
      this.#endBackoffs()
      this.shown = { record, haveMembersEnded, atMs: time.nowMs }
      this.isRolledBack = record?.cluster === this.#hashedKey && isOlder(record, request.known)
      if (this.isRolledBack) return this.#fence(record!)
      if (role.isRoot && request.write === undefined && clock.address !== undefined)
        this.survey.begin(clock.address, etcd, this.#idAtHome)
    }
    // A server with a parent gets the cluster record from that parent. Any other adopts the clock's, even if the
    // request has already timed out.
    if (role.parentLink === undefined && record?.cluster === this.#hashedKey) this.#learn(record)
  }

  /**
   * Adopts the parent's copy of the cluster's term, root and members, and the key that authorises changing them at the
   * clock service.
   */
  adopt({ key, home, record }: Standing): void {
    const { clusterMode, persistence } = this.needs
    if (clusterMode.isUndecided) {
      // The terms that this server has had alone belong to another log.
      persistence.strict = { ...this.state, term: 0 }
      this.record = undefined
      this.#request = undefined
    }
    if (this.state.version === 0 || home !== this.state.home)
      persistence.strict = { ...this.state, key, home }
    this.fault = undefined
    this.shown = undefined
    this.isRolledBack = false
    if (this.#request === undefined) this.#endBackoffs()
    this.#learn(record)
    this.follow(record.term)
  }

  /** No root of a lower term may get this server's acknowledgements, even after a restart. */
  follow(term: number): void {
    if (term > this.state.term) this.needs.persistence.strict = { ...this.state, term }
  }

  /**
   * Notes that another server has seen this version of the cluster record. If the clock later returns an older one, it
   * has been rolled back.
   */
  heardOf(version: number): void {
    if (this.state.version > 0 && version > this.state.version)
      this.needs.persistence.strict = { ...this.state, version }
  }

  tick(): void {
    this.#request?.tick()
    this.#endIfFailed()
  }

  nextDeadlineMs(): number | undefined {
    return this.#request?.nextDeadlineMs()
  }

  #learn(record: ClusterRecord): void {
    const { term, version } = this.record ?? { term: 0, version: 0 }
    if (record.version < this.state.version || (record.version <= version && record.term <= term)) return
    this.record = record
    this.needs.persistence.strict = { ...this.state, version: record.version }
    // Adopt the term that the clock service has stored. A term that was granted to this server is adopted only when it
    // actually becomes root.
    if (record.root.id !== this.needs.self.id || isFence(record)) this.follow(record.term)
  }

  /**
   * Overwrites the clock service's record of the term and members after it was rolled back, since it may list servers
   * that unknowingly lack committed entries. The replacement lists no members, and its higher term makes every root
   * that sees it step down.
   */
  #fence(old: ClusterRecord): void {
    const version = Math.max(old.version, this.state.version) + fenceGap
    const term = Math.max(old.term, this.state.term) + 1
    this.retryNow()
    this.write(old.version, { ...old, version, term, members: [] })
  }

  #faultOf(
    record: ClusterRecord | undefined,
    { known, write }: RecordRequest,
    { address }: RecordClock,
  ): string | undefined {
    const clock = address === undefined ? 'this machine' : `the clock at ${address.host}:${address.port}`
    const advice = 'run "jwp promote NAME --accept-loss" for the server with the longest log'
    const isForeign = record !== undefined && record.cluster !== this.#hashedKey
    if (isForeign && known.home !== undefined)
      return `${clock} keeps only the record of another cluster: upgrade that clock`
    if (known.version === 0) return undefined
    if (record === undefined && known.home !== undefined) return `${clock} has no record of this cluster`
    if (record === undefined) return `${clock} has no record of this cluster: check --clock, or ${advice}`
    if (isForeign)
      return `${clock} belongs to another cluster: check --clock. If the record was lost and an emptied server has founded that cluster, stop that server, empty its folder again, remove the record, and ${advice}`
    if (isFence(record)) return `${clock} had a rolled-back record, which is now fenced: ${advice}`
    if (!isOlder(record, known) && !(write !== undefined && record.version === known.version))
      return undefined
    return `${clock} has a rolled-back record (version ${record.version}, this server has seen ${known.version}): ${advice}`
  }

  /** The id under which the record's home keeps it. */
  get #idAtHome(): string | undefined {
    return this.state.home && this.#hashedKey
  }

  #ask(write: RecordWrite | undefined): void {
    const all = this.state.home === 'file' ? [undefined] : this.needs.clocks.all
    const kept = this.#clocks.filter((clock) => all.some((address) => isSameHome(address, clock.address)))
    const added = all.filter((address) => !kept.some((clock) => isSameHome(address, clock.address)))
    this.#clocks = [...kept, ...added.map((address) => ({ address, timeout: new ClockTimeout() }))]
    this.#request = new RecordRequest(this.#requestNeeds, this.#clocks, write, this.state, this.#idAtHome)
  }

  /** Timeouts that a fault has doubled must not slow down the recovery from the next one. */
  #endBackoffs(): void {
    for (const { timeout } of this.#clocks) timeout.endBackoff()
  }

  #endIfFailed(): void {
    const request = this.#request
    if (request?.failure === undefined) return
    this.shown = undefined
    // With several clocks the pause counts from the start, so that a request is open when etcd's election ends.
    this.#end(request.failure, this.#clocks.length > 1 ? request.startedMs : undefined)
  }

  #end(fault: string | undefined, endedMs = this.needs.time.nowMs): void {
    this.#request = undefined
    this.fault = fault
    this.#endedMs = endedMs
    this.#notBeforeMs = fault === undefined ? 0 : endedMs + this.needs.options.timing.heartbeatEveryMs
  }
}

const isSameHome = (one: RecordClock['address'], other: RecordClock['address']): boolean =>
  one === undefined || other === undefined ? one === other : isSameClock(one, other)

const isFence = ({ members }: ClusterRecord): boolean => members.length === 0

const isOlder = (record: ClusterRecord, known: StrictState): boolean =>
  record.version < known.version || record.term < known.term
