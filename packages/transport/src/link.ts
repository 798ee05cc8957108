import type { DialFailure, TlsFailure } from '@jwp/lines'

/**
 * A message channel between two processes of a cluster. The real one uses net-ipc, and the in-memory one a queue. Both
 * pass the same contract tests, so the simulation matches production.
 */
export interface Link {
  /** The socket's remote address. */
  readonly remoteHost: string
  /** Whether the send buffer is above its high-water mark. If so, avoid large messages until `onDrained`. */
  readonly blocked: boolean
  /**
   * A counter, in no particular unit, that grows with all input. That includes partial frames, which take a while on
   * slow links.
   */
  readonly progress: number

  /**
   * Queues a message for the next `flush`: any MessagePack value, or a `PackedMessage`, which the peer receives as
   * bytes and whose parts must not be modified. Ignored after the link has closed.
   * @param approximateBytes the size of a long message, used to keep frames well below the receiver's limit
   */
  send(message: unknown, approximateBytes?: number): void
  /** Sends all queued messages in one frame, or several if they are long. */
  flush(): void
  /** Flushes, then ends. Nothing is reported afterwards. A peer that does not read holds the socket a moment longer. */
  close(): void
  /** Marks the peer as authenticated, which raises its frame limit to `maxFrameBytes`. */
  trust(): void

  /**
   * Called with the messages of each frame, in order. Set it in the turn in which you get the link: frames that arrive
   * while it is unset are lost.
   */
  onMessages: ((messages: readonly unknown[]) => void) | undefined
  /** Called once when the peer or the network ends the link, with a human-readable reason. */
  onClosed: ((info: string) => void) | undefined
  onBlocked: (() => void) | undefined
  onDrained: (() => void) | undefined
}

export interface LinkLimits {
  /** The longest incoming frame. A peer that announces more is disconnected before it is buffered. */
  readonly maxFrameBytes: number
  /**
   * The frame limit for an accepted link until `trust()` is called. A higher value lets unauthenticated peers use more
   * memory.
   */
  readonly unauthenticatedFrameBytes: number
  /** Frames are split above this, in bytes. Far below `maxFrameBytes`, since sizes are estimates. */
  readonly frameTargetBytes: number
  /**
   * The send buffer size above which the link is blocked. A higher value is faster on high-latency links, but uses more
   * memory per link.
   */
  readonly highWaterBytes: number
  /**
   * The time allowed for the handshake, from dialling or from an accepted link's first bytes. Raise it for high-latency
   * links.
   */
  readonly handshakeTimeoutMs: number
  /** After `close()` has flushed, how long to wait for the peer to close its side. */
  readonly lingerMs: number
}

export interface DialOutcome {
  /** The TCP connection is established, but the handshake has not finished. */
  onConnected?(): void
  /** `roundTripMs`: how long the other end took to answer the handshake. */
  onOpen(link: Link, roundTripMs: number): void
  onFailure(why: DialFailure, info: string, tls?: TlsFailure): void
}
