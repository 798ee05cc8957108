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
import { ClockChoice } from '../log/clock-choice.js'
import type { LogParts } from '../log/parts.js'
import type { StrictState } from '../storage/store-change.js'

export interface RecordAnswer extends Omit<RecordResult, 'type'> {
  readonly type: 'record-answered'
}

interface Request {
  readonly nonce: number
  readonly askedMs: number
  readonly deadlineMs: number
  readonly isWrite: boolean
  /**
   * The term and version that this server knew when it sent the request. An older answer shows that the clock service's
   * data was rolled back.
   */
  readonly known: StrictState
}

/**
 * If the clock service's record of the term, root and members has been rolled back, it is rewritten with its version
 * raised by this much. No compare-and-set based on an earlier record can then succeed.
 */
const fenceGap = 10_000

export interface ArbiterNeeds extends LogParts {
  readonly freshKey: string
}

export class Arbiter {
  /** The newest known copy of this cluster's term, root and members, as stored at the clock service. */
  record: ClusterRecord | undefined
  /**
   * The term, root and members in the clock service's last answer, possibly another cluster's. Undefined if the last
   * request failed, or none was made.
   */
  shown: { readonly record: ClusterRecord | undefined } | undefined
  /** Why the cluster record at the clock cannot be updated at present, or undefined if no problem is known. */
  trouble: string | undefined
  /** The clock service last answered with an older version of the cluster's state than this server had already seen. */
  isRolledBack = false
  #request: Request | undefined
  #nextNonce = 1
  #endedMs = -Infinity
  #notBeforeMs = 0
  readonly #clocks: ClockChoice

  constructor(private readonly needs: ArbiterNeeds) {
    this.#clocks = new ClockChoice(needs.options.clock)
  }

  get state(): StrictState {
    const { persistence, self, freshKey } = this.needs
    return (persistence.strict ??= { member: self.id, key: freshKey, version: 0, term: 0 })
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

  /** The last request has failed, and the next goes to another clock at once. */
  get hasUntriedClock(): boolean {
    return this.trouble !== undefined && this.#endedMs === -Infinity
  }

  /** Reads the cluster's term, root and members from the clock service, unless that was done within `everyMs`. */
  refresh(everyMs: number): void {
    if (this.needs.time.nowMs >= (this.refreshAtMs(everyMs) ?? Infinity)) this.#ask(undefined)
  }

  refreshAtMs(everyMs: number): number | undefined {
    return this.#request === undefined ? Math.max(this.#notBeforeMs, this.#endedMs + everyMs) : undefined
  }

  /** Does nothing while another write is open, or shortly after a failure. */
  write(ifVersion: number, record: Omit<ClusterRecord, 'cluster'>): void {
    const { time, platform, self } = this.needs
    if (this.#request?.isWrite === true || time.nowMs < this.#notBeforeMs) return
    const proof = ifVersion === 0 ? platform.sha256Hex(recordProofText(self.address.secret)) : undefined
    this.#ask({ key: this.state.key, ifVersion, record: { ...record, cluster: this.#hashedKey }, proof })
  }

  /** Ends the pause after a failure. */
  retryNow(): void {
    this.#notBeforeMs = 0
  }

  answered({ nonce, record, info }: RecordAnswer): void {
    const { time, role } = this.needs
    const request = nonce === this.#request?.nonce ? this.#request : undefined
    if (request !== undefined && info !== undefined) this.#failed(info)
    else if (request !== undefined) {
      this.#end(this.#faultOf(record, request))
      this.#clocks.served(time.nowMs - request.askedMs)
      this.shown = { record }
      this.isRolledBack = record?.cluster === this.#hashedKey && isOlder(record, request.known)
      if (this.isRolledBack) return this.#fence(record!)
    }
    // A server with a parent gets the cluster record from that parent. Any other adopts the clock's, even if the
    // request has already timed out.
    if (role.parentLink === undefined && record?.cluster === this.#hashedKey) this.#learn(record)
  }

  /**
   * Adopts the parent's copy of the cluster's term, root and members, and the key that authorises changing them at the
   * clock service.
   */
  adopt({ key, record }: Standing): void {
    if (this.state.version === 0) this.needs.persistence.strict = { ...this.state, key }
    this.trouble = this.shown = undefined
    this.isRolledBack = false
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
    const request = this.#request
    if (request === undefined || this.needs.time.nowMs < request.deadlineMs) return
    this.#clocks.timedOut()
    this.#failed(`no answer within ${Math.round(request.deadlineMs - request.askedMs)} ms`)
  }

  nextDeadlineMs(): number | undefined {
    return this.#request?.deadlineMs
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

  #faultOf(record: ClusterRecord | undefined, { known, isWrite }: Request): string | undefined {
    const { host, port } = this.#clocks.current
    const clock = `the clock at ${host}:${port}`
    const advice = 'run "jwp promote NAME --accept-loss" for the server with the longest log'
    if (known.version === 0) return undefined
    if (record === undefined) return `${clock} has no record of this cluster: check --clock, or ${advice}`
    if (record.cluster !== this.#hashedKey)
      return `${clock} belongs to another cluster: check --clock. If the record was lost and an emptied server has founded that cluster, stop that server, empty its folder again, remove the record, and ${advice}`
    if (isFence(record)) return `${clock} had a rolled-back record, which is now fenced: ${advice}`
    if (!isOlder(record, known) && !(isWrite && record.version === known.version)) return undefined
    return `${clock} has a rolled-back record (version ${record.version}, this server has seen ${known.version}): ${advice}`
  }

  #ask(write: RecordWrite | undefined): void {
    const { time, timers, clocks, outbox, persistence } = this.needs
    this.#clocks.learn(clocks.known)
    const nonce = this.#nextNonce++
    const askedMs = time.nowMs
    const deadlineMs = askedMs + this.#clocks.timeoutMs(timers.attachTimeoutMs())
    this.#request = { nonce, askedMs, deadlineMs, isWrite: write !== undefined, known: this.state }
    const { current: clock, isSilent: anew } = this.#clocks
    const send = (): void => outbox.push({ type: 'ask-record', clock, nonce, write, anew })
    // Before creating the cluster record, store its key on disk. If a crash lost the key, the record could never be
    // updated.
    if (write?.ifVersion === 0) persistence.onceStored(send)
    else send()
  }

  #failed(info: string): void {
    const { host, port } = this.#clocks.current
    this.shown = undefined
    this.#end(`cannot use the record at the clock ${host}:${port}: ${info}`)
    if (!this.#clocks.pass()) return
    this.#notBeforeMs = 0
    this.#endedMs = -Infinity
  }

  #end(trouble: string | undefined): void {
    const { time, options } = this.needs
    this.#request = undefined
    this.trouble = trouble
    this.#endedMs = time.nowMs
    this.#notBeforeMs = trouble === undefined ? 0 : time.nowMs + options.timing.heartbeatEveryMs
  }
}

const isFence = ({ members }: ClusterRecord): boolean => members.length === 0

const isOlder = (record: ClusterRecord, known: StrictState): boolean =>
  record.version < known.version || record.term < known.term
