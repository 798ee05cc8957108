/**
 * The steps from login to CONNACK: logs the connection, waits for the session's previous connection to end, and
 * publishes or withdraws that connection's will.
 */
import { asServerId } from '@jwp/protocol'
import { noWait, sessionKeyOf, type Holder, type SessionRow, type WillRow } from '../../broker/services.js'
import type { ClientState, Member } from '../../broker/common/client-state.js'
import type { MqttNeeds } from './needs.js'
import { reasons, type Connect } from './packets.js'
import { isBridgeState, submit } from './receiving.js'
import type { Rejection } from './refusals.js'

/**
 * How long to wait for the previous connection's server to log that connection's final progress. If the server is
 * silent, CONNACK is delayed by this long.
 */
const handoverMs = 500

export class Connecting implements Holder {
  readonly key: string
  readonly expiryMs: number
  stamp = 0
  will: WillRow | undefined
  /**
   * Why this connection's will was dropped. As in Mosquitto, the client is still admitted without its will, unless the
   * reason is an ACL denial and denials are not quiet.
   */
  willRejection: Rejection | undefined
  /** With quiet denials: why the ACLs deny the will now. It is kept, in case they allow it when it is due. */
  willDenial: string | undefined
  /** The will was denied, and this server has since caught up with the cluster's ACLs. */
  hasRecheckedWill = false
  isPresent = false
  /** The deadline of the wait for the session's previous connection; undefined when not waiting. */
  deadlineMs: number | undefined
  #pending = noWait
  #loggedMs = Infinity
  /** The session's latest connection when this one was logged. */
  #earlier: SessionRow | undefined
  #lossTest: (() => boolean | undefined) | undefined
  private readonly member: Member
  readonly #isNewId: boolean
  #waitsSinceMs: number | undefined
  /** The earlier connections whose wills are withdrawn when this one is accepted. */
  #withdrawn: number[] | undefined
  #step: 'logging' | 'handover' | 'wills' = 'logging'

  constructor(
    private readonly needs: MqttNeeds,
    private readonly client: ClientState,
    private readonly packet: Connect,
    readonly clientId: string,
  ) {
    const member = (this.member = client.member!)
    this.key = sessionKeyOf(needs.platform, member, clientId)
    this.#isNewId = needs.persistent.isNewId(this.key)
    this.expiryMs = Math.min(1_000 * packet.sessionExpirySeconds, needs.options.limits.backlogMs)
  }

  get isPersistent(): boolean {
    return this.expiryMs > 0
  }

  /** The session's identity, as logged for operators. */
  get identity(): { username: string; clientId: string; expiryMs: number } {
    const { member, expiryMs } = this
    return { username: member.username, clientId: this.needs.connectionLog.idOf(this.client)!, expiryMs }
  }

  /** Whether this connection's `connect` entry has been applied. */
  get isLogged(): boolean {
    return this.#step !== 'logging'
  }

  get awaitsMerge(): boolean {
    return !this.packet.cleanStart && this.needs.progressMerge.holds(this.key)
  }

  /**
   * Whether the session has had a newer connection while this one waited for the log, as in a partition. Its client has
   * probably moved on, so logging it again would disconnect that client and repeat the will.
   */
  get isSuperseded(): boolean {
    const { persistent, time } = this.needs
    return (
      time.nowMs - this.#loggedMs > handoverMs && (persistent.sessions.get(this.key)?.stamp ?? 0) > this.stamp
    )
  }

  begin(): Rejection | undefined {
    return this.#log(this.packet.cleanStart)
  }

  /** @returns whether CONNACK may be sent */
  advance(): boolean {
    const { admission, persistent, sessionOperations, time } = this.needs
    if (this.#pending.n > sessionOperations.committed) return false
    const row = persistent.sessions.get(this.key)
    if (row?.stamp !== this.stamp || row.endedAt !== undefined) {
      // The log has ranked another connection of this session as newer, which this server had not seen yet. Log the
      // connect again, so that it ranks higher.
      this.#log(this.packet.cleanStart)
      return false
    }
    // The table expects resends from a connection that takes over another, so this one takes over itself.
    if (
      persistent.interruptedResends.take(this.key) &&
      !this.isPersistent &&
      row.resendsUntil === undefined
    ) {
      this.#log(this.packet.cleanStart, { takesOver: true })
      return false
    }
    if (this.awaitsMerge) return false
    if (this.#step === 'wills') return this.#followsEarlierWills()
    if (this.#step === 'logging') this.deadlineMs ??= time.nowMs + handoverMs
    this.#step = 'handover'
    if (time.nowMs < (this.deadlineMs ?? 0) && this.#mayHandOver(row.previous)) return false
    this.deadlineMs = undefined
    this.isPresent = row.createdBy !== this.stamp && !persistent.unannounced.isFirst(this.key, this.stamp)
    const hasLostOwn = (this.#lossTest ??= admission.lossTest(this.client, this.key))()
    const hasLost = hasLostOwn === false ? this.needs.groupReports.hasMissedFor(this.key) : hasLostOwn
    if (hasLost === undefined) return false
    // The check for lost messages is done. Free its history readers, since this object lives as long as the connection.
    this.#lossTest = undefined
    // Start a clean session, so that Session Present = 0 tells the client that it has lost messages.
    if (hasLost) {
      this.needs.overflows.add(this.member.username, this.clientId)
      this.#log(true)
    } else {
      this.#step = 'wills'
      this.#settleWills()
    }
    return (
      this.#step === 'wills' && this.#pending.n <= sessionOperations.committed && this.#followsEarlierWills()
    )
  }

  /** Call with CONNACK. Until then the earlier wills must stay, since this connection would leave none. */
  accepted(): void {
    const { key } = this
    for (const stamp of this.#withdrawn ?? [])
      this.needs.sessionOperations.add({ does: 'end', key, stamp, expiryMs: 0, keepsWill: false })
    this.#withdrawn = undefined
  }

  /**
   * Publishes the pending wills, so that an "offline" will cannot overwrite what this connection publishes. A client
   * that was sent away and has returned in time gets none.
   */
  #settleWills(): void {
    const { earlierWills, persistent, publishing } = this.needs
    const earlier = this.#earlier
    this.#withdrawn = undefined
    for (const [its, will] of persistent.all(this.key, 'will')) {
      if (will.dueAt === undefined) continue
      const stamp = Number(its)
      const wasOpen = earlier?.stamp === stamp && earlier.endedAt === undefined
      const isInTime = this.client.openedMs < persistent.graces.endsMs(this.key, stamp, will)
      if (isInTime || (wasOpen && earlierWills.isCutOff(earlier.home))) (this.#withdrawn ??= []).push(stamp)
      else this.#pending = publishing.publishWill(will)
    }
  }

  /**
   * Whether the server of the session's previous connection may still log that connection's final progress, or that it
   * has sent the client away.
   */
  #mayHandOver(previous: number | undefined): boolean {
    const earlier = this.#earlier
    const awaited = previous ?? this.#withUndecidedWill()
    if (awaited === undefined) return false
    return earlier?.stamp !== awaited || !this.needs.crashCheck.hasCrashed(asServerId(earlier.home))
  }

  /** The connection that this one has taken over, if its server has neither published its will nor deferred it. */
  #withUndecidedWill(): number | undefined {
    const { persistent } = this.needs
    if (this.#earlier === undefined || this.#earlier.endedAt !== undefined) return undefined
    const { stamp } = this.#earlier
    const will = persistent.get(this.key, 'will', stamp)
    const isUndecided = will?.delayMs === 0 && persistent.graces.sinceMs(this.key, stamp, will) === undefined
    return isUndecided ? stamp : undefined
  }

  /** Whether the wills that this client may have left under another client id have been published. */
  #followsEarlierWills(): boolean {
    const { earlierWills, time } = this.needs
    if (this.will === undefined || !this.#isNewId) return true
    this.deadlineMs = earlierWills.waitsUntilMs(this.key, this.will, (this.#waitsSinceMs ??= time.nowMs))
    return this.deadlineMs === undefined
  }

  /** @param takesOver log the new attempt before the end of the earlier one */
  #log(isClean: boolean, { takesOver = false } = {}): Rejection | undefined {
    const { admission, sessionOperations, publishing } = this.needs
    const { key, member, expiryMs, isPersistent, identity } = this
    const stamp = admission.nextStamp(key, this.stamp)
    const { will } = this.packet
    const { hasQuietDenials } = this.needs.options.limits
    const onDenied = hasQuietDenials ? (info: string): void => void (this.willDenial = info) : undefined
    const accepted =
      will &&
      submit(will, { session: key, stamp }, (message) =>
        publishing.acceptWill(member, message, isPersistent ? 1_000 * will.delaySeconds : 0, onDenied),
      )
    const isRejected = accepted !== undefined && 'reason' in accepted
    // Do not refuse a bridge whose will only reports its connection state: every bridge sets such a will, and its
    // operator may not know of it.
    const isForbidden = isRejected && accepted.reason === reasons.notAuthorized && !isBridgeState(will!.topic)
    if (isForbidden && !hasQuietDenials && this.stamp === 0)
      return { ...accepted, info: `the will was refused: ${accepted.info}` }
    this.willRejection = isRejected ? accepted : undefined
    this.will = isRejected ? undefined : accepted
    const holder = { key, stamp, isPersistent }
    const overQuota =
      this.stamp === 0 ? admission.takeSession(member, holder, identity.clientId, this.will) : undefined
    if (overQuota !== undefined) return { reason: reasons.quotaExceeded, ...overQuota }
    const reason = isClean && !this.packet.cleanStart ? 'messages-missed' : 'taken-over'
    // If this connection's connect is being logged again, end the earlier attempt without its will, so that the will is
    // not published.
    const end = {
      does: 'end',
      key,
      stamp: this.stamp,
      expiryMs,
      keepsWill: false,
      isUnanswered: true,
      reason,
    } as const
    if (this.stamp !== 0 && !takesOver) sessionOperations.add(end)
    this.stamp = stamp
    this.#earlier = this.needs.persistent.sessions.get(key)
    this.#loggedMs = this.needs.time.nowMs
    this.#step = 'logging'
    this.#lossTest = undefined
    this.#pending = sessionOperations.add({
      does: 'connect',
      key,
      stamp,
      isClean,
      will: this.will,
      ...(!isClean && admission.keepsResends(key) && { keepsResends: true }),
      ...identity,
    })
    if (takesOver) sessionOperations.add(end)
    return undefined
  }
}
