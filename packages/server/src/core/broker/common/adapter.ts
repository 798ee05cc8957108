/** The protocol adapters, as the broker sees them. */
import type { ClientId, LogIndex } from '@jwp/protocol'
import type { ClientEvent, StreamNotice } from './client-events.js'
import type { ClientView } from './client-view.js'
import type { StreamItem } from './stream-event.js'
import type { Departure, SessionListener } from './session-listener.js'

/** Turns the output for all clients that no `Adapter` owns into effects. */
export interface DefaultAdapter<Effect> extends SessionListener {
  send(client: ClientId, event: ClientEvent): Effect
  encode(notice: StreamNotice): StreamItem
  deliver(clients: readonly ClientId[], events: readonly StreamItem[]): Effect
}

export interface Reliable {
  readonly filters: readonly string[]
  /**
   * The last log index to which `filters` apply. A gap that crosses this index must be reported in two parts, since the
   * client may need different messages after it.
   */
  readonly upTo: LogIndex
  /** The only messages up to `upTo` that the client still needs, in ascending order. Undefined if it needs all. */
  readonly awaited?: readonly LogIndex[]
}

/** An adapter that keeps per-client state in the core, and therefore receives the output for its clients directly. */
export interface Adapter extends SessionListener {
  /** The number of clients that the adapter owns. */
  readonly count: number
  owns(client: ClientId): boolean
  send(client: ClientId, event: ClientEvent): void
  deliver(clients: readonly ClientId[], events: readonly StreamItem[]): void
  /** The messages after `index` that the client must not lose. Undefined if the adapter does not own the client. */
  reliableAfter(client: ClientId, index: LogIndex): Reliable | undefined
  /**
   * The client's delivery state. Undefined if the adapter does not own the client, or the client has no session yet.
   */
  viewOf(client: ClientId): ClientView | undefined
  /** The adapter's clients that have messages in their send queues. */
  backlogged(): Iterable<ClientId>
  /** The client's socket has closed. @returns true: the adapter closes the client once it has handled its input */
  lingers(client: ClientId, departure: Departure): boolean
  /** Called when there is output for the client, or its socket is writable again. */
  wake(client: ClientId): void
  /** Applied entries after this index were truncated, or replaced by a snapshot. */
  truncateTo(end: LogIndex): void
}
