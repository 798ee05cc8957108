/** Pending sends: each promise, until it is acknowledged, rejected or timed out. */
import type { AckLevel } from '@jwp/protocol'
import type { ClientEffect, Ticket } from '@jwp/client/core'
import { cursorAt } from '@jwp/protocol/internal'
import { startTimeout } from './deadline.js'
import { MaybePublished, MessageRefused, NotPublished } from './errors.js'

/** The acknowledgement of a published message. */
export interface Receipt {
  /** The message's sequence number in this session. */
  readonly id: number
  readonly level: AckLevel
  /**
   * The log index, as subscribers see it in `Broadcast`. It and the next three are undefined if the message was logged
   * long before a failover, and in the available mode with `ackLevel: 'held'`, since it is not yet ordered. A merge after
   * a partition may change them.
   */
  readonly index: number | undefined
  readonly epoch: string | undefined
  readonly timestamp: number | undefined
  readonly cursor: string | undefined
}

interface OpenSend {
  resolve(receipt: Receipt): void
  reject(error: Error): void
  /** Cancels the send's timeout. */
  cancelTimeout(): void
}

export class OpenSends {
  readonly #open = new Map<Ticket, OpenSend>()
  #nextTicket = 1

  get nextTicket(): Ticket {
    return this.#nextTicket
  }

  /** @param onLate called if the send has not settled within `withinMs` */
  add(send: Omit<OpenSend, 'cancelTimeout'>, withinMs: number, onLate: (ticket: Ticket) => void): Ticket {
    const ticket = this.#nextTicket++
    const cancelTimeout = startTimeout(withinMs, () => {
      onLate(ticket)
    })
    this.#open.set(ticket, { ...send, cancelTimeout })
    return ticket
  }

  settled(effect: Extract<ClientEffect, { type: 'settled' }>): void {
    this.#take(effect.ticket)?.resolve(receiptOf(effect))
  }

  failed({
    ticket,
    mayHaveHappened,
    info,
    reason,
    code,
    current,
  }: Extract<ClientEffect, { type: 'failed' }>): void {
    const error = mayHaveHappened
      ? new MaybePublished(info, { code })
      : reason === undefined
        ? new NotPublished(info)
        : new MessageRefused(info, reason, current)
    this.#take(ticket)?.reject(error)
  }

  #take(ticket: Ticket): OpenSend | undefined {
    const send = this.#open.get(ticket)
    this.#open.delete(ticket)
    send?.cancelTimeout()
    return send
  }
}

function receiptOf({ id, level, place }: Extract<ClientEffect, { type: 'settled' }>): Receipt {
  return {
    id,
    level,
    index: place?.index,
    epoch: place?.epoch,
    timestamp: place?.timestamp,
    cursor: place && cursorAt(place.timestamp),
  }
}
