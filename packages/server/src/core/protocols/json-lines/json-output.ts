/** Turns the broker's events into the commands of the JSON protocol, for the shell to write. */
import type { ClientId, ServerCommand } from '@jwp/protocol'
import type { DefaultAdapter } from '../../broker/common/adapter.js'
import type { ClientEvent, RefusedRequest, StreamNotice } from '../../broker/common/client-events.js'
import type { MessageBatch, StreamItem } from '../../broker/common/stream-event.js'

export type StreamEvent = MessageBatch | { readonly command: ServerCommand; readonly run?: undefined }

export type JsonEffect =
  | { readonly type: 'send-to-client'; readonly client: ClientId; readonly command: ServerCommand }
  /** Write these events to each of these clients, in the encoding of its protocol. */
  | {
      readonly type: 'deliver'
      readonly clients: readonly ClientId[]
      readonly events: readonly StreamEvent[]
    }

type Name = ServerCommand['command']
type PlainEvent = Exclude<ClientEvent, { type: 'refused' | 'redirected' }>

const names = {
  'logged-in': 'LOGIN_SUCCESS',
  'logged-out': 'LOGOUT_SUCCESS',
  'login-renewed': 'RENEW_SUCCESS',
  registered: 'REGISTER_SUCCESS',
  'password-changed': 'PASSWD_SUCCESS',
  'servers-changed': 'SERVERS',
  acknowledged: 'ACTIVITY_ACK',
  'message-rejected': 'NOT_PUBLISHED',
  subscribed: 'SUBSCRIBED',
  unsubscribed: 'UNSUBSCRIBED',
  'replay-ended': 'REPLAYED',
  'page-ended': 'HISTORY_END',
  'retained-ended': 'RETAINED_END',
  'retained-removed': 'RETAINED_REMOVED',
  'retained-stale': 'RETAINED_STALE',
  gap: 'GAP',
  'epoch-started': 'EPOCH',
  'position-reached': 'AT',
  'presence-changed': 'PRESENCE',
  'online-users': 'ONLINE',
  'group-joined': 'CONSUMING',
  'group-left': 'UNCONSUMED',
  'jobs-assigned': 'JOBS',
  'jobs-missed': 'JOBS_MISSED',
  'room-updated': 'ROOM_UPDATED',
  'rooms-reset': 'ROOMS_RESET',
  ping: 'PING',
  pong: 'PONG',
  'upload-progressed': 'PROGRESS',
} as const satisfies Record<PlainEvent['type'], Name>

const failures: Record<RefusedRequest['request'], Name> = {
  login: 'LOGIN_FAILED',
  registration: 'REGISTER_FAILED',
  renewal: 'RENEW_FAILED',
  'password change': 'PASSWD_FAILED',
  identity: 'AUTHENTICATION_FAIL',
  connection: 'INVALID_MESSAGE',
  history: 'HISTORY_FAILED',
  membership: 'CONSUME_FAILED',
  room: 'ROOM_FAILED',
}

export class JsonOutput implements DefaultAdapter<JsonEffect> {
  /** The clients of the `write-utf` dialect, which reads a port as a string. */
  readonly stringPorts = new Set<ClientId>()

  send(client: ClientId, event: ClientEvent): JsonEffect {
    return { type: 'send-to-client', client, command: this.#commandFor(client, event) }
  }

  encode(notice: StreamNotice): StreamEvent {
    return { command: commandOf(notice) }
  }

  deliver(clients: readonly ClientId[], items: readonly StreamItem[]): JsonEffect {
    // Every item that is not a batch has come from `encode`.
    return { type: 'deliver', clients, events: items as readonly StreamEvent[] }
  }

  clientLeft({ id }: { readonly id: ClientId }): void {
    this.stringPorts.delete(id)
  }

  #commandFor(client: ClientId, event: ClientEvent): ServerCommand {
    if (event.type === 'redirected') {
      const { host: hostname, port } = event.to
      return { command: 'REDIRECT', hostname, port: this.stringPorts.has(client) ? String(port) : port }
    }
    if (event.type !== 'refused') return commandOf(event)
    const { type: _, request, ...fields } = event
    return { command: failures[request], ...fields } as ServerCommand
  }
}

/** Converts a broker event to a wire command. Its fields keep their names and their order. */
function commandOf(event: PlainEvent): ServerCommand {
  // The most frequent event avoids the generic copy.
  if (event.type === 'acknowledged' && event.places === undefined)
    return { command: 'ACTIVITY_ACK', id: event.id, level: event.level }
  const { type, ...fields } = event
  return { command: names[type], ...fields } as ServerCommand
}
