/** The outbox as the broker sees it: output for a client goes to the adapter that owns it, or else to the default one. */
import { visibleText, type ClientId, type RefusalCode } from '@jwp/protocol'
import type { ServerEvent } from '../../base/events.js'
import { Outbox } from '../../base/outbox.js'
import type { Adapter, DefaultAdapter } from './adapter.js'
import type { ClientEvent, StreamNotice } from './client-events.js'
import type { ClientState } from './client-state.js'
import type { Departure } from './session-listener.js'
import type { StreamItem } from './stream-event.js'

export type ClientEffect =
  /** Close the connection once pending output is flushed. The shell reports no further input from this client. */
  | { readonly type: 'close-client'; readonly client: ClientId; readonly dropsUnsent?: boolean }
  /**
   * Reports a refusal for logging and metrics, after the client has been notified and before its connection is closed.
   */
  | ({ readonly type: 'client-refused'; readonly client: ClientId } & ClientRefusal)
  /**
   * Stop reading this client's socket: its last command is still being decided, or the cluster is slower than its
   * publishers. What was read already may still come in.
   */
  | { readonly type: 'pause-client'; readonly client: ClientId }
  | { readonly type: 'resume-client'; readonly client: ClientId }

/** A refused request or a protocol violation. Contains no password or token. */
export interface ClientRefusal {
  readonly kind: 'login' | 'registration' | 'renewal' | 'password change' | 'protocol'
  readonly code: RefusalCode
  readonly info: string
  readonly username?: string | undefined
  readonly clientId?: string | undefined
}

export class ClientOutbox<Effect = never> extends Outbox<Effect | ClientEffect> {
  /** The stateful adapter, if any. It receives the output for the clients that it owns. */
  adapter: Adapter | undefined

  constructor(
    private readonly defaultAdapter: DefaultAdapter<Effect>,
    onReport?: (event: ServerEvent) => void,
  ) {
    super(onReport)
  }

  sendToClient(client: ClientId, given: ClientEvent): void {
    // Make control characters visible: `info` may quote an unauthenticated peer, and may be shown on a terminal.
    const event =
      'info' in given && given.info !== undefined ? { ...given, info: visibleText(given.info) } : given
    if (this.adapter?.owns(client) === true) this.adapter.send(client, event)
    else this.push(this.defaultAdapter.send(client, event))
  }

  /** Encodes a notice once, for any number of deliveries. */
  encode(notice: StreamNotice): StreamItem {
    return this.defaultAdapter.encode(notice)
  }

  clientLeft(client: ClientState, departure: Departure): void {
    this.adapter?.clientLeft(client, departure)
    this.defaultAdapter.clientLeft(client, departure)
  }

  /** Reports a refusal, by default under the client's login. An adapter reports those of its own clients. */
  refused({ id, member }: ClientState, refusal: ClientRefusal): void {
    if (this.adapter?.owns(id) === true) return
    const { username, clientId } = member ?? {}
    this.push({ type: 'client-refused', client: id, username, clientId, ...refusal })
  }

  deliver(all: readonly ClientId[], events: readonly StreamItem[]): void {
    const { adapter } = this
    if (all.length === 1 && adapter?.owns(all[0]!) === true) return adapter.deliver(all, events)
    const clients = adapter === undefined || adapter.count === 0 ? all : all.filter((id) => !adapter.owns(id))
    if (clients.length > 0) this.push(this.defaultAdapter.deliver(clients, events))
    if (clients.length < all.length)
      adapter!.deliver(
        all.filter((id) => adapter!.owns(id)),
        events,
      )
  }
}

/** The part of the outbox that broker components use. */
export type ClientOutput<Effect = never> = Omit<ClientOutbox<Effect>, 'take'>
