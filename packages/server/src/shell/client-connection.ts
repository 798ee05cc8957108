/** What the shell needs of a client's connection: a socket with lines, or requests over HTTP that act as a client. */
import type { LineConnection } from '@jwp/lines'
import type { ServerCommand } from '@jwp/protocol'
import type { ServerEffectOf, ServerInputOf } from '@jwp/server/core'

export type BrokerCommand = ServerInputOf<'client-command'>['command']

/** A connection passes on JSON lines, or the commands that its adapter has decoded. */
type Source =
  | Pick<LineConnection, 'onClientLine' | 'onActivityLines' | 'onGarbled'>
  | { onCommand: ((command: BrokerCommand) => void) | undefined }

export type ClientConnection = Source & ClientTransport

export type ClientTransport = {
  writeCommand(command: ServerCommand): void
  /** One delivery in two forms: a socket writes `lines`, other adapters encode `events`. */
  write(lines: Uint8Array, events: ServerEffectOf<'deliver'>['events']): void
} & Pick<
  LineConnection,
  | 'onEnded'
  | 'onClosed'
  | 'onOver'
  | 'onBlocked'
  | 'onDrained'
  | 'dialect'
  | 'remoteHost'
  | 'reachedAt'
  | 'unsentBytes'
  | 'keepAlive'
  | 'pause'
  | 'resume'
  | 'close'
>
