/** A protocol adapter that keeps state per client in the core. It gets its clients' output instead of the shell. */
import type { ClientId, LogIndex, ServerCommand } from '@jwp/protocol'
import type { StreamEvent } from './delivery/stream-event.js'
import type { SessionListener } from './sessions/session-listener.js'

export interface Adapter extends SessionListener {
  /** The number of its clients. */
  readonly count: number
  owns(client: ClientId): boolean
  command(client: ClientId, command: ServerCommand): void
  deliver(clients: readonly ClientId[], events: readonly StreamEvent[]): void
  /** The client has output to send, or its socket takes data again. */
  wake(client: ClientId): void
  /** Applied entries after this index were truncated, or replaced by a snapshot. */
  truncateTo(end: LogIndex): void
}
