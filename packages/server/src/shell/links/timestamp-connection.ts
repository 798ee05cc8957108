/** A root's requests for timestamps. The core deals with answers that never come. */
import {
  clockMessageFromWire,
  clockMessageToWire,
  packClockMessage,
  speaksPackedClock,
  type ClockMessage,
} from '@jwp/protocol'
import type { ServerEffectOf, ServerInput } from '@jwp/server/core'
import { ClockConnection } from './clock-connection.js'
import type { ServerIdentity } from './dial-identity.js'

type TimeRequest = Extract<ClockMessage, { type: 'TIME' }>

export class TimestampConnection extends ClockConnection<TimeRequest> {
  /** The clock has shown on this link that it accepts the packed binary encoding. */
  #isPacked = false

  constructor(
    private readonly handle: (input: ServerInput) => void,
    identity: ServerIdentity,
  ) {
    super(identity)
  }

  ask({ clock, nonce, count, atLeast, anew }: ServerEffectOf<'ask-clock'>): void {
    this.send(clock, { type: 'TIME', nonce, count, atLeast }, anew === true)
  }

  protected encode(request: TimeRequest, isFirst: boolean): object {
    this.#isPacked &&= !isFirst
    return this.#isPacked ? packClockMessage(request) : clockMessageToWire(request)
  }

  protected received(raw: unknown): void {
    const message = clockMessageFromWire(raw)
    this.#isPacked = speaksPackedClock(raw)
    if (message.type === 'TIME') return
    // A clock that refuses the link itself names no request.
    const isOfLink = message.type === 'TIME_REFUSED' && message.nonce === 0
    const nonce = isOfLink ? (this.request?.nonce ?? 0) : message.nonce
    this.request = undefined
    if (message.type === 'GRANT')
      this.handle({ type: 'clock-granted', nonce, start: message.start, count: message.count })
    else if (message.type === 'NOT_LEADER')
      this.handle({ type: 'clock-elsewhere', nonce, leader: message.leader })
    else
      this.handle({
        type: 'clock-refused',
        nonce,
        info: `the clock refused: ${message.info}`,
        isAnswer: true,
      })
  }

  protected failed({ nonce }: TimeRequest, info: string): void {
    this.handle({ type: 'clock-refused', nonce, info })
  }
}
