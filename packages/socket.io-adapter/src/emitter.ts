/**
 * Lets a process without a Socket.IO server send events and commands to the servers' clients. It only publishes and
 * does not count as a server, so requests do not wait for its answer.
 */
import type { Connection } from '@jwp/client'
import { Losses } from './losses.js'
import { eventPacket, topicOf, type Command, type Target } from './messages.js'
import { Outbox } from './outbox.js'
import { settingsOf, type AdapterOptions } from './settings.js'

type Rooms = string | readonly string[]
type AnyEvents = Record<string, (...args: unknown[]) => void>
type ArgumentsOf<Listener> = Listener extends (...args: infer Arguments) => unknown ? Arguments : never

/** The methods are those of a Socket.IO server. `Events` has the listeners of its clients, by event. */
export interface Emitter<Events = AnyEvents> {
  of(namespace: string): Emitter<Events>
  to(rooms: Rooms): Emitter<Events>
  in(rooms: Rooms): Emitter<Events>
  except(rooms: Rooms): Emitter<Events>
  compress(compress: boolean): Emitter<Events>
  readonly volatile: Emitter<Events>
  /** @throws for a reserved event name or an acknowledgement callback */
  emit<Event extends keyof Events>(event: Event, ...args: ArgumentsOf<Events[Event]>): true
  serverSideEmit(event: string, ...args: unknown[]): void
  socketsJoin(rooms: Rooms): void
  socketsLeave(rooms: Rooms): void
  disconnectSockets(close?: boolean): void
  /** Resolves when JWP has all commands so far. Rejects if one has failed since the previous call. */
  flush(): Promise<void>
}

const reservedAtClients = [
  'connect',
  'connect_error',
  'disconnect',
  'disconnecting',
  'newListener',
  'removeListener',
]
const reservedAtServers = ['connect', 'connection', 'new_namespace']
const everyone: Target = { rooms: [], except: [] }

function checked(event: PropertyKey, args: unknown[], reserved: PropertyKey[]): unknown[] {
  if (reserved.includes(event)) throw new Error(`"${String(event)}" is a reserved event name`)
  if (typeof args.at(-1) === 'function') throw new Error('an emitter cannot receive acknowledgements')
  return [event, ...args]
}

/**
 * The connection remains the caller's: close it after `flush`.
 * @throws TypeError for an invalid argument
 * @example createEmitter(await connect({ servers })).to('admins').emit('report', { rows: 7 })
 */
export function createEmitter<Events = AnyEvents>(
  connection: Connection,
  options: Pick<AdapterOptions, 'onError' | 'prefix'> = {},
): Emitter<Events> {
  const { prefix, report } = settingsOf('createEmitter', connection, options)
  const outbox = new Outbox(connection)
  const losses = new Losses(outbox, () => connection.error === undefined)
  const sending = new Set<Promise<unknown>>()
  let failure: Error | undefined

  function publish(namespace: string, command: Command): true {
    const topic = topicOf(prefix, namespace)
    const sent: Promise<unknown> = outbox
      .publish(topic, command)
      .catch((error: Error) => {
        failure ??= error
        report(`cannot publish "${command.kind}" in ${namespace}`, error)
        losses.add(topic, command, error)
      })
      .then(() => sending.delete(sent))
    sending.add(sent)
    return true
  }

  async function flush(): Promise<void> {
    await Promise.all(sending)
    const error = failure
    failure = undefined
    if (error !== undefined) throw error
  }

  function emitterOf(namespace: string, to: Target): Emitter<Events> {
    const narrowed = (change: Partial<Target>): Emitter<Events> => emitterOf(namespace, { ...to, ...change })
    return {
      of: (name) => emitterOf(name.startsWith('/') ? name : `/${name}`, everyone),
      to: (rooms) => narrowed({ rooms: to.rooms.concat(rooms) }),
      in: (rooms) => narrowed({ rooms: to.rooms.concat(rooms) }),
      except: (rooms) => narrowed({ except: to.except.concat(rooms) }),
      compress: (compress) => narrowed({ flags: { ...to.flags, compress } }),
      get volatile() {
        return narrowed({ flags: { ...to.flags, volatile: true } })
      },
      emit: (event, ...args) =>
        publish(namespace, {
          kind: 'emit',
          to,
          packet: { type: eventPacket, data: checked(event, args, reservedAtClients) },
        }),
      serverSideEmit: (event, ...args) =>
        void publish(namespace, { kind: 'server-emit', args: checked(event, args, reservedAtServers) }),
      socketsJoin: (rooms) => void publish(namespace, { kind: 'join', to, rooms: [rooms].flat() }),
      socketsLeave: (rooms) => void publish(namespace, { kind: 'leave', to, rooms: [rooms].flat() }),
      disconnectSockets: (close = false) => void publish(namespace, { kind: 'disconnect', to, close }),
      flush,
    }
  }
  return emitterOf('/', everyone)
}
