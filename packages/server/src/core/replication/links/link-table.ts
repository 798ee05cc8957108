/** All links to other servers, with their purposes. A link that is not in the table is closed. */
import { asLinkId, maxUnprovedLinks, type Address, type LinkId, type ServerMessage } from '@jwp/protocol'
import type { Effects } from '../../base/outbox.js'
import type { TurnTime } from '../../base/turn-time.js'
import { LatencySamples } from './latency-samples.js'

export type LinkPurpose =
  /** Incoming; it has sent no request yet, or its request is pending. */
  | 'unknown'
  | 'child'
  | 'parent'
  /** Outgoing, for a poll and possibly a join request. */
  | 'inquiry'
  /** A root's merge request to another root. */
  | 'merge'
  /** A root asks which tree the peer is in. */
  | 'probe'
  /** A childless root checks whether the peer is alive. */
  | 'liveness-probe'
  /** We check whether a lost server refuses connections. */
  | 'crash-probe'
  /** Strict mode: a server further down the tree asks whether the root would accept it as a direct child. */
  | 'move-up'
  /** Strict mode: we ask for the peer's status, to learn whether the cluster can commit without us. */
  | 'quorum-check'
  /** Strict mode: we cannot commit, and check whether the peer accepts connections. */
  | 'reach-check'
  /** Offers the peer some of our clients. */
  | 'offer'
  /** We are full, and ask whether the peer has capacity. */
  | 'capacity-request'
  /** We are shutting down, and ask whether the peer can take our clients. */
  | 'refuge'

export interface PeerLink {
  readonly link: LinkId
  readonly dialled: Address | undefined
  /** The socket's remote address, for incoming links. */
  readonly remoteHost: string | undefined
  purpose: LinkPurpose
  /** The peer has authenticated with our secret. */
  hasProved: boolean
  open: boolean
  /** When the link was dialled or accepted. */
  readonly dialledMs: number
  /** Initial round-trip time, from connection setup; undefined: not measured. */
  roundTripMs: number | undefined
  /** Since when the send buffer has been continuously full; undefined: it is writable. */
  blockedSinceMs: number | undefined
  heardMs: number
  sentMs: number
  /** The peer's last heartbeat: its send time by the peer's clock, and its arrival time by ours. */
  peerBeat: { readonly sentMs: number; readonly atMs: number } | undefined
  /** When we sent our last heartbeat. */
  beatMs: number
  readonly latencies: LatencySamples
  /** One-way latency; undefined before the first echo. */
  latencyMs: number | undefined
  /** The latency when dependent deadlines were last recomputed. */
  notedLatencyMs: number | undefined
}

export type LinkEffect =
  /**
   * Open a link to a server. Answered by `link-opened` or `link-failed`, unless we `close` it first. `link-connected`
   * may precede either.
   */
  | { readonly type: 'dial'; readonly link: LinkId; readonly address: Address }
  /**
   * Send a message. `admits` marks the message that makes an unknown peer a child, and lifts the peer's frame size
   * limit. It is flushed at once: in one frame with the log that follows, it could miss the peer's deadline.
   */
  | {
      readonly type: 'send'
      readonly link: LinkId
      readonly message: ServerMessage
      readonly admits?: true
    }
  /** Close the link after flushing its output. No further inputs are reported for it. */
  | { readonly type: 'close'; readonly link: LinkId }

export interface LinkTableNeeds {
  readonly outbox: Effects<LinkEffect>
  readonly time: TurnTime
  /** Called whichever side closed the link. */
  readonly onGone: (link: LinkId) => void
}

export class LinkTable {
  readonly #links = new Map<LinkId, PeerLink>()
  /** Unauthenticated incoming links, oldest first. */
  readonly #unauthenticated = new Set<LinkId>()
  #nextDialled = 1
  /**
   * Latency to the lost parent, valid until the next parent's is measured. An orphan often has no other link to
   * measure, yet its timeouts depend on latency.
   */
  #lostParentLatencyMs = 0
  /** When we last received data from the most recently lost parent or child. */
  lostHeardMs = 0

  constructor(private readonly needs: LinkTableNeeds) {}

  get(link: LinkId): PeerLink | undefined {
    return this.#links.get(link)
  }

  all(): Iterable<PeerLink> {
    return this.#links.values()
  }

  accepted(link: LinkId, remoteHost: string): void {
    this.#add(link, undefined, remoteHost, 'unknown')
    this.#unauthenticated.add(link)
    const [oldest] = this.#unauthenticated
    if (this.#unauthenticated.size > maxUnprovedLinks) this.close(oldest!)
  }

  /** The peer has authenticated with our secret. */
  proved(peer: PeerLink): void {
    peer.hasProved = true
    this.#unauthenticated.delete(peer.link)
  }

  dial(address: Address, purpose: LinkPurpose): LinkId {
    const link = asLinkId(this.#nextDialled)
    this.#nextDialled += 2
    this.#add(link, address, undefined, purpose)
    this.needs.outbox.push({ type: 'dial', link, address })
    return link
  }

  send(link: LinkId, message: ServerMessage): void {
    const peer = this.#links.get(link)
    if (peer === undefined) return
    peer.sentMs = this.needs.time.nowMs
    this.needs.outbox.push({ type: 'send', link, message })
  }

  /** Sends the message that makes the peer a child. */
  admit(peer: PeerLink, message: ServerMessage): void {
    const { nowMs } = this.needs.time
    peer.purpose = 'child'
    peer.heardMs = nowMs
    peer.sentMs = nowMs
    this.needs.outbox.push({ type: 'send', link: peer.link, message, admits: true })
  }

  /** Closes a link from our side, without notifying its owner. */
  close(link: LinkId): void {
    if (this.forget(link) !== undefined) this.needs.outbox.push({ type: 'close', link })
  }

  /** Removes a link that the peer or the network has closed. */
  forget(link: LinkId): PeerLink | undefined {
    const peer = this.#links.get(link)
    this.#links.delete(link)
    this.#unauthenticated.delete(link)
    this.needs.onGone(link)
    if (peer?.purpose === 'parent' || peer?.purpose === 'child') this.lostHeardMs = peer.heardMs
    if (peer?.purpose === 'parent') this.#lostParentLatencyMs = peer.latencyMs ?? this.#lostParentLatencyMs
    return peer
  }

  /** The highest measured one-way latency among the tree links. */
  slowestLatencyMs(): number {
    let slowest = 0
    let isParentMeasured = false
    for (const { purpose, latencyMs } of this.#links.values()) {
      if (latencyMs === undefined) continue
      slowest = Math.max(slowest, latencyMs)
      isParentMeasured ||= purpose === 'parent'
    }
    return isParentMeasured ? slowest : Math.max(slowest, this.#lostParentLatencyMs)
  }

  #add(
    link: LinkId,
    dialled: Address | undefined,
    remoteHost: string | undefined,
    purpose: LinkPurpose,
  ): void {
    const { nowMs } = this.needs.time
    this.#links.set(link, {
      link,
      dialled,
      remoteHost,
      purpose,
      hasProved: false,
      open: dialled === undefined,
      dialledMs: nowMs,
      roundTripMs: undefined,
      blockedSinceMs: undefined,
      heardMs: nowMs,
      sentMs: nowMs,
      peerBeat: undefined,
      beatMs: nowMs,
      latencies: new LatencySamples(),
      latencyMs: undefined,
      notedLatencyMs: undefined,
    })
  }
}
