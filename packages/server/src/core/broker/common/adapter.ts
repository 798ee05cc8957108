/** The protocol adapters, as the broker sees them. */
import type { ClientId, LogIndex } from '@jwp/protocol'
import type { ClientEvent, StreamNotice } from './client-events.js'
import type { ClientView } from './client-view.js'
import type { StreamItem } from './stream-event.js'
import type { SessionListener } from './session-listener.js'

/** Turns the output for all clients that no `Adapter` owns into effects. */
export interface DefaultAdapter<Effect> extends SessionListener {
  send(client: ClientId, event: ClientEvent): Effect
  encode(notice: StreamNotice): StreamItem
  deliver(clients: readonly ClientId[], events: readonly StreamItem[]): Effect
}

export interface Reliable {
  readonly filters: readonly string[]
  /** Other rules apply to later messages, so no gap may span this index. */
  readonly upTo: LogIndex
  /** Ascending: the only messages up to there that the client still needs. Undefined: it needs all. */
  readonly awaited?: readonly LogIndex[]
}

/** Keeps state per client in the core, and so gets its clients' output itself. */
export interface Adapter extends SessionListener {
  /** The number of its clients. */
  readonly count: number
  owns(client: ClientId): boolean
  send(client: ClientId, event: ClientEvent): void
  deliver(clients: readonly ClientId[], events: readonly StreamItem[]): void
  /** What its client must not lose after this index; undefined: it is not one of its clients. */
  reliableAfter(client: ClientId, index: LogIndex): Reliable | undefined
  /** Undefined: it is not one of its clients, or has no session yet. */
  viewOf(client: ClientId): ClientView | undefined
  /** Its clients that have messages in their send queues. */
  backlogged(): Iterable<ClientId>
  /** The client's socket has closed. @returns true: the adapter closes the client once it has handled its input */
  lingers(client: ClientId): boolean
  /** The client has output to send, or its socket takes data again. */
  wake(client: ClientId): void
  /** Applied entries after this index were truncated, or replaced by a snapshot. */
  truncateTo(end: LogIndex): void
}
