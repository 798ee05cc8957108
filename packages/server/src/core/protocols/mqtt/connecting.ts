/** From a login to CONNACK: logs the connection, waits for the previous holder, and publishes its will. */
import { maxTopicBytes, unixMsOfTimestamp } from '@jwp/protocol'
import { isAllowedByLogin } from '../../broker/acl/access-rules.js'
import { isShared, type WillRow } from '../../broker/persistent/rows.js'
import { noWait } from '../../broker/persistent/journal.js'
import { heapCosts } from '../../broker/quotas/heap-costs.js'
import { takeAll } from '../../broker/quotas/quota.js'
import type { Member } from '../../broker/sessions/client-state.js'
import type { MqttNeeds } from './needs.js'
import { reasons, type Connect } from './packets.js'
import { storedFrom, type Holder, type Rejection } from './receiving.js'
import { hasOverflowed } from './session.js'

/** How long a live server gets to log the previous connection's final progress. A dead one costs this delay. */
const handoverMs = 500
const maxShownId = 256
const smallWillBytes = 1_280

export class Connecting implements Holder {
  readonly key: string
  readonly expiryMs: number
  stamp = 0
  will: WillRow | undefined
  isPresent = false
  /** While it waits for the previous holder. */
  deadlineMs: number | undefined
  #ticket = noWait
  #step: 'logging' | 'handover' | 'wills' = 'logging'

  constructor(
    private readonly needs: MqttNeeds,
    private readonly member: Member,
    private readonly packet: Connect,
    readonly clientId: string,
  ) {
    // A name's next owner has another account, and inherits no session.
    this.key = needs.platform
      .sha256Hex(JSON.stringify([member.username, member.account, clientId]))
      .slice(-32)
      .replaceAll('/', '_')
    this.expiryMs = Math.min(1_000 * packet.sessionExpirySeconds, needs.options.limits.backlogMs)
  }

  get isPersistent(): boolean {
    return this.expiryMs > 0
  }

  /** Its entry has been applied. */
  get isLogged(): boolean {
    return this.#step !== 'logging'
  }

  begin(): Rejection | undefined {
    const info = this.needs.levelGate.open('session')
    return info === undefined ? this.#log(this.packet.cleanStart) : { reason: reasons.unavailable, info }
  }

  /** @returns true: CONNACK may leave */
  advance(): boolean {
    const { persistent, sessionJournal, time } = this.needs
    if (this.#ticket.n > sessionJournal.committed) return false
    const row = persistent.sessions.get(this.key)
    if (row?.stamp !== this.stamp || row.endedAt !== undefined) {
      // This server had not yet applied a connection with a higher stamp.
      this.#log(this.packet.cleanStart)
      return false
    }
    if (this.#step === 'wills') return true
    this.#step = 'handover'
    this.deadlineMs ??= time.nowMs + handoverMs
    if (row.previous !== undefined && time.nowMs < this.deadlineMs) return false
    this.deadlineMs = undefined
    this.isPresent = row.createdBy !== this.stamp
    const reliable = persistent
      .all(this.key, 's')
      .flatMap(([filter, { qos }]) => (qos > 0 && !isShared(filter) ? [filter] : []))
    // Session Present = 0 reveals the loss.
    if (hasOverflowed(this.needs, reliable, persistent.get(this.key, 'p')?.mark ?? Infinity)) {
      this.needs.overflows.add(this.member.username, this.clientId)
      this.#log(true)
    } else {
      this.#step = 'wills'
      // So that "offline" cannot overwrite what this connection publishes.
      for (const [, will] of persistent.all(this.key, 'w'))
        if (will.dueAt !== undefined) this.#ticket = sessionJournal.publishWill(will)
    }
    return this.#step === 'wills' && this.#ticket.n <= sessionJournal.committed
  }

  #log(isClean: boolean): Rejection | undefined {
    const { persistent, sessionJournal, calendar, log, platform } = this.needs
    const { key, member, expiryMs } = this
    const nowMs = Math.max(Math.floor(calendar.hybridMs), unixMsOfTimestamp(log.lastTimestamp))
    // The low digits tell apart servers that take the same millisecond.
    const unique = this.needs.random.below(1_024)
    const stamp =
      Math.max(
        nowMs,
        Math.floor(Math.max(persistent.sessions.get(key)?.stamp ?? 0, this.stamp) / 1_024) + 1,
      ) *
        1_024 +
      unique
    const { will } = this.packet
    const stored = will && storedFrom(this.needs, member, will, { session: key, stamp }, 'check')
    if (stored !== undefined && 'reason' in stored) {
      if (this.stamp === 0) return stored
      this.will = undefined
    } else if (stored !== undefined) {
      const { body, retain } = stored
      this.will = {
        topic: will!.topic,
        body: platform.decodeUtf8(body),
        delayMs: this.isPersistent ? 1_000 * will!.delaySeconds : 0,
        ...(retain && { retain }),
        author: {
          username: member.username,
          // A longer id matches no level of a topic either.
          clientId: this.clientId.slice(0, maxTopicBytes + 1),
          hasOwnRule: isAllowedByLogin(member, will!.topic),
        },
      }
    }
    const identity = { username: member.username, clientId: this.clientId.slice(0, maxShownId), expiryMs }
    const info = this.stamp === 0 ? this.#takeRoom(identity.clientId, stamp) : undefined
    if (info !== undefined) return { reason: reasons.quotaExceeded, info }
    // An earlier attempt must not leave a will behind.
    if (this.stamp !== 0)
      sessionJournal.add({ does: 'end', key, stamp: this.stamp, expiryMs, keepsWill: false })
    this.stamp = stamp
    this.#step = 'logging'
    this.#ticket = sessionJournal.add({ does: 'connect', key, stamp, isClean, will: this.will, ...identity })
    return undefined
  }

  /** Neither resuming a stored session nor beginning a clean one needs room among the stored ones. */
  #takeRoom(shownId: string, stamp: number): string | undefined {
    const { persistent, quotas } = this.needs
    const { key, will, isPersistent } = this
    const { username } = this.member
    const row = persistent.sessions.get(key)
    const isNew = (row?.expiryMs ?? 0) === 0
    const willBytes = will === undefined ? 0 : heapCosts.mqttWill(will)
    const isDelayed = (will?.delayMs ?? 0) > 0
    // A device must be able to return with its will, also while its previous one is still there.
    const isReturning = isDelayed ? !isNew : persistent.get(key, 'w', row?.stamp) !== undefined
    const bytes = heapCosts.mqttSession(username, shownId)
    const needed = [
      [quotas.mqttSessions, `${key}/h`, isPersistent && isNew ? 1 : 0],
      [quotas.mqttStored, `${key}/h`, isPersistent && isNew ? bytes : 0],
      [quotas.mqttLive, `${key}/h`, isPersistent || row?.expiryMs === 0 ? 0 : bytes],
      [
        isDelayed ? quotas.mqttStored : quotas.mqttLive,
        `${key}/w${stamp}`,
        isReturning && willBytes <= smallWillBytes ? 0 : willBytes,
      ],
    ] as const
    return takeAll(username, needed)
  }
}
