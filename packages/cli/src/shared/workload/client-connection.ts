/**
 * A minimal connection interface for demo and chaos clients, over either the Node or the browser build of `connect`.
 */
import type { Activity, Connection, Endpoint, connect } from '@jwp/client'

export interface ClientListener {
  readonly broadcast: (activity: Activity, timestamp: number) => void
  /** Called with the number of messages that the client missed because they are past retention. */
  readonly missed: (count: number) => void
  /** Called with a description of each connection event, such as a disconnect. */
  readonly changed: (what: string) => void
}

export interface ClientConnection {
  /** The current server, or undefined while reconnecting. */
  readonly server: Endpoint | undefined
  /** Resolves when the activity is acknowledged. */
  send(activity: Activity): Promise<unknown>
  /** Disconnects immediately. */
  leave(): void
}

/** Connects a client. Once this resolves, the client receives every broadcast. */
export type Connector = (server: Endpoint, listener: ClientListener) => Promise<ClientConnection>

export const connectorFor =
  (connectHere: typeof connect): Connector =>
  async (server, listener) => {
    const connection = await connectHere({ servers: [{ host: server.hostname, port: server.port }] })
    connection.on('broadcast', ({ activity, timestamp }) => {
      listener.broadcast(activity, timestamp)
    })
    followChanges(connection, listener)
    return {
      get server() {
        return connection.server
      },
      send: (activity) => connection.send(activity),
      leave: () => void connection.close({ now: true }),
    }
  }

export function followChanges(
  connection: Connection,
  { missed, changed }: Pick<ClientListener, 'missed' | 'changed'>,
): void {
  connection.on('gap', (gap) => {
    missed(gap.missed)
    changed(`missed ${gap.missed} messages`)
  })
  connection.on('connected', (server) => {
    changed(`connected to ${server.hostname}:${server.port}`)
  })
  connection.on('disconnected', (_server, info) => {
    changed(`disconnected: ${info}`)
  })
  connection.on('warning', (info) => {
    changed(`warning: ${info}`)
  })
  connection.on('closed', (error) => {
    changed(`closed: ${error?.message ?? 'on request'}`)
  })
}
