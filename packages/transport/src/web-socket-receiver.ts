/**
 * The part of the library `ws` that takes frames apart, without its sockets: what is read, and when, is decided by who owns the
 * socket. Its types do not know this class, which it exports.
 */
import type { Writable } from 'node:stream'
import * as ws from 'ws'

/** One byte at a time must not cost a buffer object per byte of a long message. */
const mostChunks = 4_096
/** Frames that one message may come in. */
const mostFragments = 256

interface ReceiverOptions {
  readonly isServer: true
  readonly maxPayload: number
  readonly maxBufferedChunks: number
  readonly maxFragments: number
  /** Whoever parses the lines looks at that. */
  readonly skipUTF8Validation: true
}

interface Library {
  Receiver: new (options: ReceiverOptions) => Writable
}

export interface ReceiverHandlers {
  onMessage(data: Buffer, isBinary: boolean): void
  onPing(data: Buffer): void
  /** The other end has said farewell. */
  onEnd(): void
  /** Nothing more can be understood. `code`: the library's. */
  onFlaw(code: string, info: string): void
}

export interface Receiver {
  /** All handlers that these bytes concern are called before it returns. */
  take(bytes: Buffer): void
}

export function makeReceiver(maxMessageBytes: number, handlers: ReceiverHandlers): Receiver {
  const receiver = new (ws as unknown as Library).Receiver({
    isServer: true,
    maxPayload: maxMessageBytes,
    maxBufferedChunks: mostChunks,
    maxFragments: mostFragments,
    skipUTF8Validation: true,
  })
  receiver.on('message', (data: Buffer, isBinary: boolean) => {
    handlers.onMessage(data, isBinary)
  })
  receiver.on('ping', (data: Buffer) => {
    handlers.onPing(data)
  })
  receiver.on('conclude', () => {
    handlers.onEnd()
  })
  const taken = (error?: Error | null): void => {
    if (error) handlers.onFlaw((error as NodeJS.ErrnoException).code ?? '', error.message)
  }
  return {
    // As a stream it would tell of flaws later.
    take: (bytes) => {
      receiver._write(bytes, 'binary', taken)
    },
  }
}
