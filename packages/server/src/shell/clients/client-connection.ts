/** What the shell needs of a client's connection: a socket with lines, or requests over HTTP that act as a client. */
import type { LineConnection } from '@jwp/lines'
import type { ServerCommand } from '@jwp/protocol'
import type { ServerInputOf, StreamEvent } from '@jwp/server/core'

export type BrokerCommand = ServerInputOf<'client-command'>['command']

/** A connection carries JSON lines, or has an adapter that decodes commands and encodes events. */
type Source =
  | Pick<LineConnection, 'onClientLine' | 'onActivityLines' | 'onGarbled' | 'write' | 'cork' | 'uncork'>
  | {
      onCommand: ((command: BrokerCommand) => void) | undefined
      /** The heap that the HTTP request takes. */
      readonly heldBytes?: number
      /** Encodes and writes the events. @returns the number of bytes */
      deliver(events: readonly StreamEvent[]): number
    }

export type ClientConnection = Source & ClientTransport

export type ClientTransport = {
  writeCommand(command: ServerCommand): void
} & Partial<
  Pick<LineConnection, 'readBytes' | 'partialBytes' | 'inflatedBytes' | 'isReading' | 'onRead' | 'destroy'>
> &
  Pick<
    LineConnection,
    | 'onEnded'
    | 'onClosed'
    | 'onOver'
    | 'onBlocked'
    | 'onDrained'
    | 'dialect'
    | 'remoteHost'
    | 'isRemote'
    | 'reachedAt'
    | 'certificate'
    | 'unsentBytes'
    | 'keepAlive'
    | 'pause'
    | 'resume'
    | 'close'
  >
