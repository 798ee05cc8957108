/** Our own messages on their way: from the program into the server's window, and back as settled or failed. */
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
import type { Broadcast, LogPlace } from './effects.js'
import type { ClientInput, Ticket } from './inputs.js'
import type { Liveness } from './liveness.js'
import type { ClientOptions } from './options.js'
import type { Outbox } from './outbox.js'
import { needsRetainedFeature, type Abandoned, type OwnMessages } from './own-messages.js'
import type { RetryBudget } from './retry-budget.js'
import { isCount, messagePlacesOf, refusalOf, type Fields } from './server-lines.js'
import type { ServerSearch } from './server-search.js'

export interface PublishingNeeds {
  readonly options: Pick<ClientOptions, 'ackLevel'>
  readonly time: { readonly nowMs: number }
  readonly outbox: Pick<Outbox, 'push' | 'send' | 'failed'>
  readonly search: Pick<ServerSearch, 'isOnline' | 'leave'>
  readonly own: OwnMessages
  readonly liveness: Pick<Liveness, 'sent' | 'progressed'>
  readonly retryBudget: Pick<RetryBudget, 'somethingWasLogged' | 'spendOnRefusal'>
  /** The server that we are at knows topics. */
  readonly serverHasTopics: () => boolean
  readonly serverHasRaw: () => boolean
  readonly serverHasProperties: () => boolean
  readonly serverHasRetained: () => boolean
  readonly isServerStrict: () => boolean
  /** The session is given up, and another one begins. */
  readonly beginAnew: () => void
  /** Some message waits no more. */
  readonly onSettled: () => void
}

/** The timeout marks a message as a request, so one without a timeout gets this one, about 35 years. */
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
    const { outbox, own, time, search, serverHasRetained } = this.#needs
    const untilMs = timeoutMs === undefined ? undefined : time.nowMs + Math.min(timeoutMs, maxTimeoutMs)
    const copy = copyActivity(
      activity,
      topic !== undefined,
      properties && utf8Length(JSON.stringify(properties)),
    )
    const whyNot =
      topic === undefined ? undefined : this.#whyNotTo(topic, isRaw === true, properties !== undefined)
    if (!copy.ok) outbox.failed(ticket, false, copy.info)
    else if (whyNot !== undefined) outbox.failed(ticket, false, whyNot)
    else if (
      search.isOnline &&
      !serverHasRetained() &&
      needsRetainedFeature({ expirySeconds, ifLast, isRaw })
    )
      outbox.failed(
        ticket,
        false,
        'this server does not support expirySeconds, or ifLast with a raw payload: upgrade it',
      )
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

  /** The caller has waited long enough for this message. What was sent already may still arrive. */
  giveUp(ticket: Ticket, info: string): void {
    const fate = this.#needs.own.withdraw(ticket)
    if (fate !== undefined) this.#needs.outbox.failed(ticket, fate === 'sent', info)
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
      // An older server would ignore the condition.
      if (ifLast !== undefined && !this.#needs.isServerStrict()) {
        this.#withdraw(id, 'malformed', 'ifLast needs a cluster in strict mode')
        continue
      }
      const about = {
        ...(topic === undefined ? {} : { topic }),
        ...(retain ? { retain } : {}),
        ...(properties && { properties }),
        ...(ifLast !== undefined && { ifLast }),
        ...(message.expirySeconds !== undefined && { expirySeconds: message.expirySeconds }),
      }
      // What is left of the wait, so that no clocks need to agree.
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

  /** The server has not published one of our messages. Those after it wait there until its number is withdrawn. */
  refused(fields: Fields): void {
    const refusal = refusalOf(fields)
    if (refusal === undefined) return
    const { own, search, retryBudget } = this.#needs
    const { id, reason, info } = refusal
    // It was acknowledged, and this server lags. Withdrawn here, it could be lost where it is.
    if (id <= own.settledUpTo)
      return retryBudget.spendOnRefusal() ? search.leave(info) : this.#needs.beginAnew()
    this.#withdraw(id, reason, info)
  }

  /**
   * The server has no room for another publisher, so it has taken none of our messages, and closes the connection.
   * @returns false if that is not its reason, or an earlier server may still publish them
   */
  sessionRefused(info: string): boolean {
    const { own, outbox, search, onSettled } = this.#needs
    if (!info.startsWith('a new session cannot publish') || own.wasSentBefore) return false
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

  /** All our messages up to `id` have reached this level, and so the lower ones. `places`: where they are, if that is news. */
  reached(level: AckLevel, id: number, places: readonly MessagePlace[]): void {
    const { options, own, outbox } = this.#needs
    if (level !== 'held') this.#logged(id)
    if (ackLevels.indexOf(level) >= ackLevels.indexOf(options.ackLevel))
      for (const { ticket, id: settled, refusal, isConditional } of own.settle(id)) {
        const place = placeOf(settled, places)
        const piece = isConditional && pieceOf(settled, places)
        const isConflict = piece?.conflict === true
        if (isConditional && place !== undefined) own.decided(settled, isConflict ? conflictInfo : undefined)
        // What has a place was published, by an earlier server.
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
            ...(piece.current !== undefined && { current: piece.current }),
          })
        else outbox.push({ type: 'settled', ticket, id: settled, level, place })
      }
    this.fillWindow()
    this.#needs.onSettled()
  }

  /** Our own message has come to us with the log. */
  cameBack({ n: id, epoch, index, timestamp }: Broadcast): void {
    // Those before it may have gone to topics that we do not take: where they are, the server says with its acknowledgement.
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

  #whyNotTo(topic: string, isRaw: boolean, hasProperties: boolean): string | undefined {
    if (hasProperties && this.#needs.search.isOnline && !this.#needs.serverHasProperties())
      return 'this server does not support message properties: upgrade it'
    if (isRaw && this.#needs.search.isOnline && !this.#needs.serverHasRaw())
      return 'this server does not support raw payloads: upgrade it'
    if (this.#needs.search.isOnline && !this.#needs.serverHasTopics())
      return 'this server does not support topics'
    return whyNoTopic(topic)
  }
}

const pieceOf = (id: number, places: readonly MessagePlace[]): MessagePlace | undefined =>
  places.find((each) => id >= each.id && id < each.id + each.count)

function placeOf(id: number, places: readonly MessagePlace[]): LogPlace | undefined {
  const piece = pieceOf(id, places)
  if (piece === undefined) return undefined
  const k = id - piece.id
  return { epoch: piece.epoch, index: piece.index + k, timestamp: piece.timestamp + k }
}
