/** The messages that replication passes on to the broker. */
import type { LinkId, ServerMessage, ServerMessageOf, ServerStatus } from '@jwp/protocol'

export interface DispatchHost {
  /** Handlers for the server-to-server messages that belong to the broker rather than to replication. */
  readonly messages: {
    /** Returns false if the host does not expect this message from that direction. */
    handle(link: LinkId, message: ServerMessage, from: 'child' | 'parent'): boolean
    offered(link: LinkId, message: ServerMessageOf<'OFFER'>): void
    status(): ServerStatus
  }
}
