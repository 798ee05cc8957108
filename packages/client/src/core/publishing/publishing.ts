/** Publishes the program's messages: sends them within the server's window, and reports each as settled or failed. */
import {
  ackLevels,
  utf8Length,
  whyNoTopic,
  type AckLevel,
  type MessagePlace,
  type NotPublishedReason,
  type RefusalCode,
} from '@jwp/protocol'
import { copyActivity } from './activity-copy.js'
import type { Broadcast, LogPlace } from '../common/effects.js'
import type { ClientInput, Ticket } from '../common/inputs.js'
import type { Liveness } from '../connection/liveness.js'
import type { ClientOptions } from '../common/options.js'
import type { Outbox } from '../common/outbox.js'
import type { Abandoned, OwnMessages } from './own-messages.js'
import type { RetryBudget } from '../connection/retry-budget.js'
import { isCount, messagePlacesOf, refusalOf, type Fields } from '../common/server-lines.js'
import type { ServerSearch } from '../connection/server-search.js'

export interface PublishingNeeds {
  readonly options: Pick<ClientOptions, 'ackLevel'>
  readonly time: { readonly nowMs: number }
  readonly outbox: Pick<Outbox, 'push' | 'send' | 'failed'>
  readonly search: Pick<ServerSearch, 'isOnline' | 'leave'>
  readonly own: OwnMessages
  readonly liveness: Pick<Liveness, 'sent' | 'progressed'>
  readonly retryBudget: Pick<RetryBudget, 'somethingWasLogged' | 'spendOnRefusal'>
  /** Abandons the session and starts a new one. */
  readonly beginAnew: () => void
  /** Called when messages may have settled or failed. */
  readonly onSettled: () => void
}

/** A timeout is what marks a message as a request, so a request without a deadline gets this value, about 35 years. */
const maxTimeoutMs = 2 ** 40

const conflictInfo = "conflict: the topic's retained message is not the one in ifLast"

export class Publishing {
  readonly #needs: PublishingNeeds

  constructor(needs: PublishingNeeds) {
    this.#needs = needs
  }

  publish({
    ticket,
    activity,
    topic,
    retain = false,
    isRaw,
    ifLast,
    expirySeconds,
    timeoutMs,
    properties,
  }: Extract<ClientInput, { type: 'publish' }>): void {
    const { outbox, own, time } = this.#needs
    const untilMs = timeoutMs === undefined ? undefined : time.nowMs + Math.min(timeoutMs, maxTimeoutMs)
    const copy = copyActivity(
      activity,
      topic !== undefined,
      properties && utf8Length(JSON.stringify(properties)),
    )
    const whyNot = topic === undefined ? undefined : whyNoTopic(topic)
    if (!copy.ok) outbox.failed(ticket, false, copy.info)
    else if (whyNot !== undefined) outbox.failed(ticket, false, whyNot)
    else if (
      !own.add({
        ticket,
        activity: copy.activity,
        topic,
        retain,
        isRaw,
        untilMs,
        ifLast,
        expirySeconds,
        properties,
        bytes: copy.bytes,
      })
    )
      outbox.failed(ticket, false, 'too many pending messages')
    else this.fillWindow()
  }

  /** Fails a message whose caller has timed out. If it was already sent, it may still be published. */
  giveUp(ticket: Ticket, info: string): void {
    const outcome = this.#needs.own.withdraw(ticket)
    if (outcome !== undefined) this.#needs.outbox.failed(ticket, outcome === 'sent', info)
    this.#needs.onSettled()
  }

  fillWindow(): void {
    const { search, own, outbox, liveness, time } = this.#needs
    if (!search.isOnline) return
    for (const message of own.takeForWindow()) {
      const { id, topic, retain, activity, isRaw, untilMs, ifLast, properties, isWithdrawn } = message
      if (isWithdrawn) {
        outbox.send({ command: 'WITHDRAW', id })
        continue
      }
      const about = {
        ...(topic === undefined ? {} : { topic }),
        ...(retain ? { retain } : {}),
        ...(properties && { properties }),
        ...(ifLast !== undefined && { ifLast }),
        ...(message.expirySeconds !== undefined && { expirySeconds: message.expirySeconds }),
      }
      // Send the remaining time rather than a deadline, so that clocks need not agree.
      const timeout = untilMs !== undefined && { timeoutMs: Math.max(0, Math.ceil(untilMs - time.nowMs)) }
      outbox.send(
        isRaw
          ? {
              command: 'RAW_MESSAGE',
              id,
              ...about,
              ...timeout,
              topic: topic!,
              base64: activity['base64'] as string,
            }
          : {
              command: 'ACTIVITY_MESSAGE',
              id,
              ...about,
              ...timeout,
              activity,
            },
      )
      liveness.sent(time.nowMs)
    }
  }

  acknowledged(fields: Fields): void {
    const { id, level } = fields
    const known = ackLevels.find((name) => name === level)
    if (isCount(id) && known !== undefined) this.reached(known, id, messagePlacesOf(fields))
  }

  /** Handles PROGRESS. It explains a missing acknowledgement only if every message that has arrived whole is logged. */
  uploading({ id }: Fields): void {
    const { own, liveness, time } = this.#needs
    if (isCount(id) && id <= own.loggedUpTo) liveness.progressed(own.isInFlight, time.nowMs)
  }

  /** Handles NOT_PUBLISHED. The server holds back later messages until the refused id is withdrawn. */
  refused(fields: Fields): void {
    const refusal = refusalOf(fields)
    if (refusal === undefined) return
    const { own, search, retryBudget } = this.#needs
    const { id, reason, info } = refusal
    // The message was already acknowledged, so this server lags. Withdrawing it here could lose the copy on other
    // servers.
    if (id <= own.settledUpTo)
      return retryBudget.spendOnRefusal(this.#needs.time.nowMs) ? search.leave(info) : this.#needs.beginAnew()
    this.#withdraw(id, reason, info)
  }

  /**
   * Handles a server that is at its limit of publishers: it has accepted none of this session's messages, and closes
   * the connection.
   * @returns false if an earlier server may still publish the messages
   */
  sessionRefused(info: string): boolean {
    const { own, outbox, search, onSettled } = this.#needs
    if (own.wasSentBefore) return false
    const { sent, unsent } = own.abandon()
    own.renumber()
    for (const { ticket } of [...sent, ...unsent])
      outbox.push({ type: 'failed', ticket, mayHaveHappened: false, info, reason: 'no-room' })
    search.leave(info)
    onSettled()
    return true
  }

  #withdraw(id: number, reason: NotPublishedReason, info: string): void {
    const { own, outbox } = this.#needs
    const refused = own.refuse(id, reason, info)
    if (refused === undefined) return
    if (!refused.refusal!.isDoubtful)
      outbox.push({ type: 'failed', ticket: refused.ticket, mayHaveHappened: false, info, reason })
    outbox.send({ command: 'WITHDRAW', id })
  }

  /**
   * Records that all messages up to `id` have reached this ack level and the lower ones. `places` has any newly known
   * log positions.
   */
  reached(level: AckLevel, id: number, places: readonly MessagePlace[]): void {
    const { options, own, outbox } = this.#needs
    if (level !== 'held') this.#logged(id)
    if (ackLevels.indexOf(level) >= ackLevels.indexOf(options.ackLevel))
      for (const { ticket, id: settled, refusal, isConditional } of own.settle(id)) {
        const place = positionOf(settled, places)
        const range = isConditional && rangeOf(settled, places)
        const isConflict = range?.conflict === true
        if (isConditional && place !== undefined) own.decided(settled, isConflict ? conflictInfo : undefined)
        // A refused message that has a log position was published after all, by an earlier server.
        if (refusal !== undefined && place === undefined) outbox.failed(ticket, true, refusal.info)
        else if (isConditional && place === undefined)
          outbox.failed(ticket, true, 'the outcome of ifLast is no longer known')
        else if (isConflict)
          outbox.push({
            type: 'failed',
            ticket,
            mayHaveHappened: false,
            info: conflictInfo,
            reason: 'conflict',
            ...(range.current !== undefined && { current: range.current }),
          })
        else outbox.push({ type: 'settled', ticket, id: settled, level, place })
      }
    this.fillWindow()
    this.#needs.onSettled()
  }

  /** Treats the delivery of the client's own message as proof that it is logged. */
  cameBack({ n: id, epoch, index, timestamp }: Broadcast): void {
    // Settle only the next message in order. Earlier ones may have gone to unsubscribed topics, and their positions
    // come with the acknowledgement.
    if (id === this.#needs.own.settledUpTo + 1)
      return this.reached('logged', id, [{ id, count: 1, epoch, index, timestamp }])
    this.#logged(id)
    this.fillWindow()
  }

  #logged(id: number): void {
    const { own, retryBudget, liveness, time } = this.#needs
    if (!own.logged(id)) return
    retryBudget.somethingWasLogged()
    liveness.progressed(own.isInFlight, time.nowMs)
  }

  fail({ sent, unsent }: Abandoned, info: string, code?: RefusalCode): void {
    const { outbox } = this.#needs
    for (const { ticket } of sent) outbox.failed(ticket, true, info, code)
    for (const { ticket } of unsent) outbox.failed(ticket, false, info, code)
  }
}

const rangeOf = (id: number, places: readonly MessagePlace[]): MessagePlace | undefined =>
  places.find((each) => id >= each.id && id < each.id + each.count)

function positionOf(id: number, places: readonly MessagePlace[]): LogPlace | undefined {
  const range = rangeOf(id, places)
  if (range === undefined) return undefined
  const k = id - range.id
  return { epoch: range.epoch, index: range.index + k, timestamp: range.timestamp + k }
}
