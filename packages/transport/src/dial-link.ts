/** Opening a link to another process. */
import type { Socket } from 'node:net'
import {
  failLater,
  failureInfo,
  tlsFailureIn,
  failureOf,
  fateOf,
  flawOf,
  hasSeenEnd,
  openSocket,
  type DialAttempt,
  type DialTarget,
} from '@jwp/lines'
import { briefLookupWaitMs } from '@jwp/lines/internal'
import { linkProtocol } from './handshake-queue.js'
import type { DialOutcome, LinkLimits } from './link.js'
import { DialledPeer } from './net-ipc-peer.js'
import { defaultLinkLimits, NetLink } from './net-link.js'

/**
 * Dials once. Exactly one of the outcomes is called, asynchronously. A peer that does not speak net-ipc is reported as
 * `unreachable`, with an explanation.
 */
export function dialLink(
  target: DialTarget,
  outcome: DialOutcome,
  limits: LinkLimits = defaultLinkLimits,
): DialAttempt {
  const invalid = flawOf(target)
  if (invalid !== undefined) return failLater(outcome, invalid)
  const attempt = new LinkAttempt(target, outcome, limits)
  return {
    cancel: () => {
      attempt.cancel()
    },
  }
}

class LinkAttempt {
  readonly #target: DialTarget
  readonly #outcome: DialOutcome
  readonly #limits: LinkLimits
  readonly #opening: { cancel(): void }
  /** Set once the host's name is resolved, since a look-up does not count towards the timeout. */
  #timer: NodeJS.Timeout | undefined
  /** Set once the socket has opened. */
  #socket: Socket | undefined
  #handshakeStartMs = 0
  #link: NetLink | undefined
  #isSettled = false

  constructor(target: DialTarget, outcome: DialOutcome, limits: LinkLimits) {
    this.#target = target
    this.#outcome = outcome
    this.#limits = limits
    const announced = { ...target, protocol: linkProtocol, lookupWaitMs: briefLookupWaitMs }
    this.#opening = openSocket(announced, {
      onResolved: () => {
        this.#timer = setTimeout(() => this.#failed(undefined), limits.handshakeTimeoutMs)
      },
      onConnected: () => {
        outcome.onConnected?.()
      },
      onOpen: (socket) => {
        this.#startHandshake(socket)
      },
      onFailure: (error) => {
        this.#failed(error)
      },
    })
  }

  cancel(): void {
    if (this.#settle()) this.#closeSocket()
  }

  #startHandshake(socket: Socket): void {
    this.#socket = socket
    this.#handshakeStartMs = performance.now()
    socket.on('readable', this.#noticeEnd)
    socket.once('end', this.#noticeEnd)
    new DialledPeer(socket, {
      onReady: () => {
        this.#opened(socket)
      },
      onFailure: (error) => {
        if (this.#link === undefined) this.#failed(error)
        else this.#link.fail(fateOf(error))
      },
    })
  }

  #opened(socket: Socket): void {
    if (!this.#settle()) return
    socket.off('readable', this.#noticeEnd)
    this.#link = new NetLink(socket, this.#limits)
    // Allow large frames immediately. This process chose the peer, whose first frame may already contain many log
    // entries.
    this.#link.trust()
    this.#outcome.onOpen(this.#link, performance.now() - this.#handshakeStartMs)
  }

  readonly #noticeEnd = (): void => {
    if (this.#link === undefined && this.#socket !== undefined && hasSeenEnd(this.#socket))
      this.#failed(undefined)
  }

  #failed(error: Error | undefined): void {
    if (!this.#settle()) return
    this.#closeSocket()
    if (this.#socket !== undefined)
      this.#outcome.onFailure('unreachable', this.#noHandshakeInfo(this.#socket, error))
    else this.#outcome.onFailure(failureOf(error), failureInfo(this.#target, error), tlsFailureIn(error))
  }

  #closeSocket(): void {
    this.#opening.cancel()
    this.#socket?.destroy()
  }

  /** The error message for a peer that accepted the connection but did not complete the handshake. */
  #noHandshakeInfo(socket: Socket, error: Error | undefined): string {
    const address = `${this.#target.host}:${this.#target.port}`
    if (hasSeenEnd(socket) || (error as NodeJS.ErrnoException | undefined)?.code !== undefined)
      return `${address} closed the connection before it answered`
    if (error === undefined) return `${address} does not answer`
    return `${address} does not speak net-ipc`
  }

  /** Marks the attempt as finished. Returns false if it already was. */
  #settle(): boolean {
    if (this.#isSettled) return false
    this.#isSettled = true
    clearTimeout(this.#timer)
    return true
  }
}
