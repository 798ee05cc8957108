/**
 * Wraps the frame parser of the `ws` library without its socket handling, so that the socket's owner controls reading.
 * The library exports this class but has no types for it.
 */
import type { Writable } from 'node:stream'
import * as ws from 'ws'
import { deflateExtension } from './web-socket-deflate.js'

/** Limits buffered chunks, so that a message sent byte by byte cannot cost a buffer object per byte. */
const maxChunks = 4_096
/** A larger message may have more chunks, since a slow link delivers it in single TCP segments. */
const bytesPerChunk = 512
/** Frames that one message may come in. */
const maxFragmentCount = 256

/** The header and mask of a client's control frame. */
const controlHeadBytes = 6

interface Extension {
  decompress(fragment: Buffer, isLast: boolean, done: (error: null, fragment: Buffer) => void): void
}

interface ReceiverOptions {
  readonly isServer: true
  readonly extensions: Readonly<Record<string, Extension>>
  readonly maxPayload: number
  readonly maxBufferedChunks: number
  readonly maxFragments: number
  /** The caller validates UTF-8 itself. */
  readonly skipUTF8Validation: true
}

interface Library {
  Receiver: new (options: ReceiverOptions) => Writable
}

export interface ReceiverHandlers {
  /** @param isCompressed the data has yet to be inflated */
  onMessage(data: Buffer, isBinary: boolean, isCompressed: boolean): void
  onPing(data: Buffer): void
  /** The peer has sent a close frame. */
  onEnd(): void
  /** A fatal protocol error. `code` is the `ws` library's error code. */
  onError(code: string, info: string): void
}

export interface Receiver {
  /** Parses the bytes, and calls the handlers synchronously. */
  take(bytes: Buffer): void
  /** The bytes of an incomplete message, except those that came in one call with the end of the previous message. */
  readonly partialBytes: number
}

export function makeReceiver(
  maxMessageBytes: number,
  handlers: ReceiverHandlers,
  takesCompressed = false,
): Receiver {
  let isCompressed = false
  // The library's own extension is asynchronous, and keeps a zlib stream for each connection.
  const decompress: Extension['decompress'] = (fragment, _isLast, done) => {
    isCompressed = true
    done(null, fragment)
  }
  const receiver = new (ws as unknown as Library).Receiver({
    isServer: true,
    extensions: takesCompressed ? { [deflateExtension]: { decompress } } : {},
    maxPayload: maxMessageBytes,
    maxBufferedChunks: Math.max(maxChunks, Math.floor(maxMessageBytes / bytesPerChunk)),
    maxFragments: maxFragmentCount,
    skipUTF8Validation: true,
  })
  let partialBytes = 0
  const discount = ({ length }: Buffer): void => {
    partialBytes = Math.max(0, partialBytes - controlHeadBytes - length)
  }
  receiver.on('message', (data: Buffer, isBinary: boolean) => {
    partialBytes = 0
    handlers.onMessage(data, isBinary, isCompressed)
    isCompressed = false
  })
  receiver.on('ping', (data: Buffer) => {
    discount(data)
    handlers.onPing(data)
  })
  receiver.on('pong', discount)
  receiver.on('conclude', () => {
    handlers.onEnd()
  })
  const taken = (error?: Error | null): void => {
    if (error) handlers.onError((error as NodeJS.ErrnoException).code ?? '', error.message)
  }
  return {
    // Call `_write` directly, since the stream interface would report errors asynchronously.
    take: (bytes) => {
      partialBytes += bytes.length
      receiver._write(bytes, 'binary', taken)
    },
    get partialBytes() {
      return partialBytes
    },
  }
}
