/**
 * How a client of ours is connected. The library is the same everywhere: a program in Node hands its own `connect` in,
 * and so does a page.
 */
import type { Activity, Connection, Endpoint, connect } from '@jwp/client'

export interface Hearing {
  readonly broadcast: (activity: Activity, timestamp: number) => void
  /** So many activities are kept no longer, and this client has not had them. */
  readonly missed: (count: number) => void
  /** It has found a server, or lost one. */
  readonly changed: (what: string) => void
}

export interface ClientLine {
  /** Undefined while it looks for one. */
  readonly server: Endpoint | undefined
  /** Resolves when the activity is safe. */
  send(activity: Activity): Promise<unknown>
  /** Goes at once. */
  leave(): void
}

/** Resolves when it is online: from then on it hears everything. */
export type OpenLine = (server: Endpoint, hearing: Hearing) => Promise<ClientLine>

export const openLineBy =
  (connectHere: typeof connect): OpenLine =>
  async (server, hearing) => {
    const connection = await connectHere({ servers: [{ host: server.hostname, port: server.port }] })
    connection.on('broadcast', ({ activity, timestamp }) => {
      hearing.broadcast(activity, timestamp)
    })
    followChanges(connection, hearing)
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
  { missed, changed }: Pick<Hearing, 'missed' | 'changed'>,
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
