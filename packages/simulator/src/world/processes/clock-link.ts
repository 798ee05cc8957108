/**
 * A simulated root's connection to the clock server. As in a real server, it is opened on demand, and reused until it
 * breaks or stops answering.
 */
import type { ClockAddress, ClockMessage } from '@jwp/protocol'
import type { ServerEffectOf, ServerInput } from '@jwp/server/core'
import type { RecordRequest, RecordResult } from '@jwp/protocol/internal'
import type { Connection, ConnectionEnd, HostName } from '../network/connection.js'
import type { Network } from '../network/network.js'

type ClockRequest = ClockMessage | RecordRequest

export class ClockLink {
  readonly #network: Network
  readonly #host: HostName
  readonly #report: (input: ServerInput) => void
  #connection: Connection | undefined
  #endpoint = ''
  #cancelDialling: (() => void) | undefined
  /**
   * Whether the connection was already open when the last request was made. Only then does a timeout justify
   * reconnecting, since none of the time was spent on connecting.
   */
  #hasCarried = false
  /** Requests made before the connection was open. */
  #waiting: ClockRequest[] = []

  constructor(network: Network, host: HostName, report: (input: ServerInput) => void) {
    this.#network = network
    this.#host = host
    this.#report = report
  }

  ask({ clock, nonce, count, atLeast, anew }: ServerEffectOf<'ask-clock'>): void {
    this.#send(clock, { type: 'TIME', nonce, count, atLeast }, anew === true)
  }

  askRecord(clock: ClockAddress, { nonce, cluster, write, anew }: ServerEffectOf<'ask-record'>): void {
    this.#send(clock, { type: 'RECORD', nonce, ...(cluster !== undefined && { cluster }), write }, anew)
  }

  #send(clock: ClockAddress, request: ClockRequest, anew: boolean): void {
    this.#useEndpoint(clock)
    if (anew && this.#hasCarried) this.close()
    this.#hasCarried = this.#connection !== undefined
    if (this.#connection !== undefined) {
      this.#connection.send('dialler', request)
      return
    }
    this.#waiting.push(request)
    this.#cancelDialling ??= this.#dial()
  }

  close(): void {
    this.#cancelDialling?.()
    this.#cancelDialling = undefined
    this.#connection?.closeFrom('dialler')
    this.#connection = undefined
    this.#waiting = []
  }

  #useEndpoint(clock: ClockAddress): void {
    const endpoint = `${clock.host}:${clock.port}`
    if (endpoint !== this.#endpoint) this.close()
    this.#endpoint = endpoint
  }

  #dial(): () => void {
    return this.#network.dial(this.#host, this.#endpoint, 'clock', {
      opened: (connection): ConnectionEnd => {
        this.#cancelDialling = undefined
        this.#connection = connection
        for (const request of this.#waiting) connection.send('dialler', request)
        this.#waiting = []
        return {
          arrived: (frame) => this.#answered(frame as ClockMessage | RecordResult),
          closed: (info) => this.#lost(connection, info),
        }
      },
      failed: (_why, info) => {
        this.#cancelDialling = undefined
        this.#refuseWaiting(info)
      },
    })
  }

  #answered(message: ClockMessage | RecordResult): void {
    const { nonce } = message
    if (message.type === 'RECORD_RESULT') this.#report({ ...message, type: 'record-answered' })
    else if (message.type === 'GRANT')
      this.#report({ type: 'clock-granted', nonce, start: message.start, count: message.count })
    else if (message.type === 'TIME_REFUSED')
      this.#report({ type: 'clock-refused', nonce, info: message.info })
    else if (message.type === 'NOT_LEADER')
      this.#report({ type: 'clock-elsewhere', nonce, leader: message.leader })
  }

  #lost(connection: Connection, _info: string): void {
    if (this.#connection === connection) this.#connection = undefined
  }

  #refuseWaiting(info: string): void {
    const waiting = this.#waiting
    this.#waiting = []
    for (const { type, nonce } of waiting)
      this.#report({ type: type === 'RECORD' ? 'record-answered' : 'clock-refused', nonce, info })
  }
}
