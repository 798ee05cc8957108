/** A link to a clock with one pending request at a time. It connects on demand, and reconnects after a failure. */
import type { DialAttempt } from '@jwp/lines'
import { ForeignVersion, isLoopbackHost, MalformedMessage, type ClockAddress } from '@jwp/protocol'
import { dialLink, type Link } from '@jwp/transport'
import type { ServerIdentity } from './dial-identity.js'

export abstract class ClockConnection<Request> {
  /** The pending request; undefined once it is answered. */
  protected request: Request | undefined
  #address: ClockAddress | undefined
  #link: Link | undefined
  #dialling: DialAttempt | undefined
  /** The link was already open when the last request was sent, so the clock had the full timeout to answer. */
  #wasOpenAtLastRequest = false

  constructor(private readonly identity: ServerIdentity) {}

  /** @param isFirst this is the first request on the link, which must be a plain object */
  protected abstract encode(request: Request, isFirst: boolean): object
  /** @throws MalformedMessage */
  protected abstract received(raw: unknown): void
  protected abstract failed(request: Request, info: string): void

  /** @param anew reconnect if the last request timed out on an open link, which may be dead */
  protected send(clock: ClockAddress, request: Request, anew: boolean): void {
    const isElsewhere = clock.host !== this.#address?.host || clock.port !== this.#address.port
    // Reconnect only if the link was already open when the timed-out request was sent. Otherwise connecting used up
    // part of that timeout, and reconnecting each time would never give a distant clock long enough to answer.
    if (isElsewhere || (anew && this.#wasOpenAtLastRequest)) this.close()
    this.#wasOpenAtLastRequest = this.#link !== undefined
    this.#address = clock
    this.request = request
    if (this.#link === undefined) this.#dial(clock)
    else this.#write(this.#link, false)
  }

  close(): void {
    this.#dialling?.cancel()
    this.#dialling = undefined
    this.#link?.close()
    this.#link = undefined
  }

  #write(link: Link, isFirst: boolean): void {
    if (this.request === undefined) return
    const message = this.encode(this.request, isFirst)
    const proofs = this.identity.clockProofs
    link.send(isFirst && proofs !== undefined ? { ...message, proofs } : message)
    link.flush()
  }

  /** Dials once per request. The core retries, and so sets the pace. */
  #dial(clock: ClockAddress): void {
    if (this.#dialling !== undefined) return
    this.#dialling = dialLink(
      { ...clock, ...this.identity },
      {
        onOpen: (link) => {
          this.#dialling = undefined
          this.#link = link
          link.onMessages = (messages) => {
            for (const message of messages) this.#receive(link, message)
          }
          link.onClosed = (info) => {
            // Ignore the close of a link that we have already abandoned.
            if (this.#link !== link) return
            this.#link = undefined
            this.#refuse(info)
          }
          this.#write(link, true)
        },
        onFailure: (why, info) => {
          this.#dialling = undefined
          const mayNeedBind = why === 'refused' && !isLoopbackHost(clock.host)
          this.#refuse(mayNeedBind ? `${info}; if the clock runs, it may lack --bind` : info)
        },
      },
    )
  }

  #receive(link: Link, raw: unknown): void {
    try {
      this.received(raw)
    } catch (error) {
      // Any other error is a bug in the core, and must crash the process.
      if (!(error instanceof MalformedMessage)) throw error
      const { host, port } = this.#address!
      link.close()
      this.#link = undefined
      const isForeign = error instanceof ForeignVersion
      this.#refuse(isForeign ? `${host}:${port}: ${error.message}` : `${host}:${port} is not a clock`)
    }
  }

  #refuse(info: string): void {
    const { request } = this
    this.request = undefined
    if (request !== undefined) this.failed(request, info)
  }
}
