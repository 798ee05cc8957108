/**
 * Connects server links to the core: assigns link ids, encodes and decodes messages, and sends one frame per link and
 * turn.
 */
import {
  asLinkId,
  bytesOfRows,
  fromWire,
  serverProtocolVersions,
  MalformedMessage,
  packMessage,
  toWire,
  versionSpoken,
  type ForeignMessage,
  type LinkId,
  type MachineFacts,
  type ServerMessage,
  type ServerMessageOf,
} from '@jwp/protocol'
import { unpackMessage } from '@jwp/protocol/internal'
import type { ServerEffectOf, ServerInput } from '@jwp/server/core'
import type { DialAttempt, DialIdentity } from '@jwp/lines'
import { dialLink, type Link } from '@jwp/transport'
import { isQuery, takesQueries, type QueryMessage, type QueryResult } from '../watch/link-queries.js'

export class LinkShell {
  readonly #links = new Map<LinkId, Link>()
  readonly #dialling = new Map<LinkId, DialAttempt>()
  /** Links with messages that wait for the end of the turn. */
  readonly #unflushed = new Set<Link>()
  readonly #progress = new WeakMap<Link, number>()
  /** The negotiated protocol version of each link whose peer has announced its versions. */
  readonly #versions = new WeakMap<Link, number>()
  /** Links that have asked for the status with the right secret, and so may send queries. */
  readonly #mayQuery = new WeakSet<Link>()
  /** Accepted links are even, dialled ones odd (the core numbers those). */
  #nextAccepted = 2

  constructor(
    private readonly handle: (input: ServerInput) => void,
    private readonly identity: DialIdentity,
    private readonly machine: () => MachineFacts,
    private readonly answerQuery: (query: string) => Promise<string>,
  ) {}

  accepted(link: Link): void {
    const id = asLinkId(this.#nextAccepted)
    this.#nextAccepted += 2
    this.#attach(id, link)
    this.handle({ type: 'link-accepted', link: id, remoteHost: link.remoteHost })
  }

  /** Rejects a link that the transport has refused, with the transport's reason. None of its input is read. */
  refused(link: Link, info: string): void {
    link.send(toWire({ type: 'AUTHENTICATION_FAIL', info }))
    link.close()
  }

  dial({ link: id, address }: ServerEffectOf<'dial'>): void {
    const attempt = dialLink(
      { host: address.host, port: address.port, ...this.identity },
      {
        onConnected: () => {
          this.handle({ type: 'link-connected', link: id })
        },
        onOpen: (link, roundTripMs) => {
          this.#dialling.delete(id)
          this.#attach(id, link)
          this.handle({ type: 'link-opened', link: id, roundTripMs })
        },
        onFailure: (why, info) => {
          this.#dialling.delete(id)
          this.handle({ type: 'link-failed', link: id, why, info })
        },
      },
    )
    this.#dialling.set(id, attempt)
  }

  send({ link: id, message, admits }: ServerEffectOf<'send'>): void {
    const link = this.#links.get(id)
    if (link === undefined) return
    // Try the packed encoding first, since it covers the most frequent messages.
    const packed = packMessage(message)
    if (packed !== undefined) link.send(packed, packed.byteLength)
    else if (message.type === 'STATUS_RESULT') this.#sendStatus(link, message)
    else link.send(toWire(message, this.#versions.get(link)), approximateBytes(message))
    if (admits !== true) this.#unflushed.add(link)
    else {
      link.trust()
      link.flush()
    }
  }

  /** Reports the links that have received part of a message since the last call. Call before timeouts are checked. */
  reportProgress(): void {
    for (const [id, link] of this.#links) {
      const { progress } = link
      if (this.#progress.get(link) === progress) continue
      this.#progress.set(link, progress)
      this.handle({ type: 'link-progress', link: id })
    }
  }

  close({ link: id }: ServerEffectOf<'close'>): void {
    this.#dialling.get(id)?.cancel()
    this.#dialling.delete(id)
    const link = this.#links.get(id)
    this.#links.delete(id)
    if (link === undefined) return
    this.#unflushed.delete(link)
    link.close()
  }

  /** Sends the buffered messages. */
  flush(): void {
    for (const link of this.#unflushed) link.flush()
    this.#unflushed.clear()
  }

  closeAll(): void {
    for (const attempt of this.#dialling.values()) attempt.cancel()
    for (const link of this.#links.values()) link.close()
    this.#dialling.clear()
    this.#links.clear()
  }

  /** Adds the machine's facts to the status, since the core knows nothing of disks and certificates. */
  #sendStatus(link: Link, { type, status }: ServerMessageOf<'STATUS_RESULT'>): void {
    const result = toWire({ type, status: { ...status, machine: this.machine() } }, this.#versions.get(link))
    link.send({ ...result, ...takesQueries })
    link.trust()
    this.#mayQuery.add(link)
  }

  async #answer(linkId: LinkId, link: Link, { id, query }: QueryMessage): Promise<void> {
    const outcome = await this.answerQuery(query).then(
      (answer) => ({ answer }),
      (error: unknown) => ({ error: (error as Error).message }),
    )
    if (this.#links.get(linkId) !== link) return
    link.send({ type: 'QUERY_RESULT', id, ...outcome } satisfies QueryResult)
    link.flush()
  }

  #attach(id: LinkId, link: Link): void {
    this.#links.set(id, link)
    link.onMessages = (messages) => {
      // Mark these bytes as seen. Otherwise `reportProgress` would later report them as new, and wrongly restart the
      // heartbeat timeout.
      this.#progress.set(link, link.progress)
      for (const raw of messages) if (!this.#received(id, link, raw)) return
    }
    link.onClosed = (info) => {
      this.#forget(id, link, info)
    }
    link.onBlocked = () => {
      this.handle({ type: 'link-blocked', link: id })
    }
    link.onDrained = () => {
      this.handle({ type: 'link-drained', link: id })
    }
  }

  /** Returns false if the link has closed, in which case the rest of the frame is dropped. */
  #received(id: LinkId, link: Link, raw: unknown): boolean {
    if (this.#links.get(id) !== link) return false
    if (!(raw instanceof Uint8Array) && this.#mayQuery.has(link) && isQuery(raw)) {
      void this.#answer(id, link, raw)
      return true
    }
    let message: ServerMessage | ForeignMessage
    try {
      message = raw instanceof Uint8Array ? unpackMessage(raw, true) : fromWire(raw, serverProtocolVersions)
      // A packed message is never the first on a link, so it carries no version.
      const version = raw instanceof Uint8Array ? undefined : versionSpoken(raw)
      if (version !== undefined) this.#versions.set(link, version)
    } catch (error) {
      if (!(error instanceof MalformedMessage)) throw error
      link.close()
      this.#forget(id, link, `a malformed message: ${error.message}`)
      return false
    }
    this.handle({ type: 'link-message', link: id, message })
    return true
  }

  #forget(id: LinkId, link: Link, info: string): void {
    if (this.#links.get(id) !== link) return
    this.#links.delete(id)
    this.#unflushed.delete(link)
    this.handle({ type: 'link-closed', link: id, info })
  }
}

/** Estimates the size of a message that is not packed. Only snapshot rows and history make one large. */
function approximateBytes(message: ServerMessage): number {
  if (message.type === 'SNAPSHOT' || message.type === 'SNAPSHOT_PART') return bytesOfRows(message)
  if (message.type === 'HISTORY_EXCERPT') return 256 + (message.messages?.length ?? 0)
  if (message.type !== 'HISTORY_PART') return 256
  return (message.part?.chunks ?? []).reduce((sum, { length }) => sum + length, 256)
}
