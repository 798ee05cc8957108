/**
 * The links of one simulated server to other servers. All messages sent on a link in one event-loop turn travel as one
 * frame.
 */
import { asLinkId, type Address, type LinkId, type ServerMessage } from '@jwp/protocol'
import type { ServerEffect, ServerInput } from '@jwp/server/core'
import type { Connection, ConnectionEnd, Side } from '../network/connection.js'
import type { Network } from '../network/network.js'
import { copyMessages } from './wire-copy.js'

interface OpenLink {
  readonly connection: Connection
  readonly side: Side
  frame: ServerMessage[]
  /** Part of a frame has come since the last tick. */
  hasProgress: boolean
}

interface LinkOwner {
  readonly host: string
  readonly codec: boolean
  isRunning(): boolean
  receive(inputs: readonly ServerInput[]): void
}

export class ServerLinks {
  readonly #links = new Map<LinkId, OpenLink>()
  readonly #dialling = new Map<LinkId, () => void>()
  #nextAcceptedLink = 2
  readonly #network: Network
  readonly #owner: LinkOwner

  constructor(network: Network, owner: LinkOwner) {
    this.#network = network
    this.#owner = owner
  }

  get open(): ReadonlyMap<LinkId, OpenLink> {
    return this.#links
  }

  flush(): void {
    for (const link of this.#links.values()) this.#flushLink(link)
  }

  endAll(end: (connection: Connection, side: Side) => void): void {
    for (const cancel of this.#dialling.values()) cancel()
    for (const { connection, side } of this.#links.values()) end(connection, side)
    this.#links.clear()
    this.#dialling.clear()
  }

  /** Reports the links with partly received frames. Like the real shell, call this before checking deadlines. */
  takeProgress(): ServerInput[] {
    const inputs: ServerInput[] = []
    for (const [link, open] of this.#links) {
      if (open.hasProgress) inputs.push({ type: 'link-progress', link })
      open.hasProgress = false
    }
    return inputs
  }

  send({ link, message, admits }: Extract<ServerEffect, { type: 'send' }>): void {
    const open = this.#links.get(link)
    if (open === undefined) return
    open.frame.push(message)
    if (admits === true) this.#flushLink(open)
  }

  #flushLink(link: OpenLink): void {
    if (link.frame.length === 0) return
    link.connection.send(link.side, this.#owner.codec ? copyMessages(link.frame) : link.frame)
    link.frame = []
  }

  dial(link: LinkId, address: Address): void {
    const cancel = this.#network.dial(this.#owner.host, `${address.host}:${address.port}`, 'server', {
      opened: (connection, roundTripMs) => {
        this.#dialling.delete(link)
        const end = this.#addLink(link, connection, 'dialler')
        this.#owner.receive([{ type: 'link-opened', link, roundTripMs }])
        return end
      },
      failed: (why, info) => {
        this.#dialling.delete(link)
        this.#owner.receive([{ type: 'link-failed', link, why, info }])
      },
    })
    this.#dialling.set(link, cancel)
  }

  accept(connection: Connection): ConnectionEnd {
    const link = asLinkId(this.#nextAcceptedLink)
    this.#nextAcceptedLink += 2
    const end = this.#addLink(link, connection, 'acceptor')
    this.#owner.receive([{ type: 'link-accepted', link, remoteHost: connection.diallerHost }])
    return end
  }

  #addLink(link: LinkId, connection: Connection, side: Side): ConnectionEnd {
    this.#links.set(link, { connection, side, frame: [], hasProgress: false })
    return {
      progressed: () => {
        const open = this.#links.get(link)
        // A paused process does not read, so it sees no progress.
        if (open !== undefined && this.#owner.isRunning()) open.hasProgress = true
      },
      arrived: (frame) => this.#frameArrived(link, frame as ServerMessage[]),
      closed: (info) => {
        // Remove the link at once, even if the process is paused. Its core learns of the close later, and anything that
        // it sends on the link until then is lost.
        const isOurs = this.#links.delete(link)
        if (isOurs) this.#owner.receive([{ type: 'link-closed', link, info }])
      },
    }
  }

  #frameArrived(link: LinkId, messages: readonly ServerMessage[]): void {
    if (!this.#links.has(link)) return
    this.#owner.receive(messages.map((message) => ({ type: 'link-message', link, message })))
  }

  /** @returns whether the link was open */
  close(link: LinkId): boolean {
    this.#dialling.get(link)?.()
    this.#dialling.delete(link)
    const open = this.#links.get(link)
    if (open === undefined) return false
    this.#flushLink(open)
    this.#links.delete(link)
    open.connection.closeFrom(open.side)
    return true
  }
}
