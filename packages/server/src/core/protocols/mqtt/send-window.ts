/**
 * How many messages may be in flight to a client. One that states a Receive Maximum gets that many. Any other may be
 * slow, and its PINGRESP waits behind the messages that it has yet to handle: behind a thousand, it times out. So it is
 * sent a few, plus as many as it acknowledges in a second. A fast client thus doubles its window with each round trip.
 *
 * Some clients acknowledge selectively or in batches, and must not be starved. A message therefore stops counting once
 * a later one is acknowledged, and the window grows while a client acknowledges nothing.
 */
import type { TurnTime } from '../../base/turn-time.js'

/** Mosquitto's fixed window, which slow clients are known to survive. */
const initial = 20
const periodMs = 1_000
/** A client that needs this long per message misses the usual keep-alive of 60 s even behind the initial window. */
const doublesEveryMs = 3_000

export class SendWindow {
  readonly most: number
  readonly #adapts: boolean
  #sent = 0
  /** The number of the latest message that was acknowledged. The client has read all up to it. */
  #read = 0
  #silentSinceMs = 0
  #periodStartMs = -Infinity
  /** The acknowledgements in the current period, and in the one before it. */
  #current = 0
  #previous = 0

  constructor(
    private readonly time: Pick<TurnTime, 'nowMs'>,
    receiveMaximum: number | undefined,
    cap: number,
  ) {
    this.most = Math.min(receiveMaximum ?? Infinity, cap)
    this.#adapts = receiveMaximum === undefined
  }

  /** How many more messages may be sent now. */
  room(inFlight: number): number {
    const room = this.most - inFlight
    if (!this.#adapts) return room
    const unread = this.#sent - this.#read
    this.#advancePeriod()
    const size = initial + Math.max(this.#current, this.#previous)
    return Math.min(room, (unread < size ? size : size * 2 ** this.#doublings) - unread)
  }

  /** When a full window may have room even without an acknowledgement. */
  widensAtMs(inFlight: number): number {
    if (inFlight >= this.most || this.room(inFlight) > 0) return Infinity
    return this.#silentSinceMs + (this.#doublings + 1) * doublesEveryMs
  }

  /** @returns the message's number */
  sent(): number {
    if (this.#sent === this.#read) this.#silentSinceMs = this.time.nowMs
    return ++this.#sent
  }

  acknowledged(number: number): void {
    this.#advancePeriod()
    this.#current++
    this.#read = Math.max(this.#read, number)
    this.#silentSinceMs = this.time.nowMs
  }

  get #doublings(): number {
    return Math.floor((this.time.nowMs - this.#silentSinceMs) / doublesEveryMs)
  }

  #advancePeriod(): void {
    const ageMs = this.time.nowMs - this.#periodStartMs
    if (ageMs < periodMs) return
    this.#previous = ageMs < 2 * periodMs ? this.#current : 0
    this.#current = 0
    this.#periodStartMs = this.time.nowMs
  }
}
