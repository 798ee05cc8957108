/** WebSocket framing for one client's connection. Incoming frames are parsed by the `ws` library. */
import { isUtf8 } from 'node:buffer'
import type { Socket } from 'node:net'
import type { LineFraming } from '@jwp/lines'
import { jsonError, maxLineBytes } from '@jwp/protocol'
import { frameOf, type SharedTextFrame } from './web-socket-frame.js'
import { makeReceiver, type Receiver } from './web-socket-receiver.js'

/** Pings get no pong while this many bytes are unsent, so that a peer which does not read cannot fill memory. */
const maxUnsentForPong = 65_536

/** WebSocket close codes (RFC 6455, section 7.4.1). */
const closeCodes = {
  normal: 1_000,
  badFrame: 1_002,
  binary: 1_003,
  notUtf8: 1_007,
  tooMany: 1_008,
  tooLong: 1_009,
} as const

const lineFeed = 0x0a
const lineEnd = Buffer.of(lineFeed)

export class WebSocketFraming implements LineFraming {
  readonly #frames: SharedTextFrame
  readonly #receiver: Receiver
  #messages: Buffer[] = []
  #error: string | undefined
  #closeCode: number = closeCodes.normal
  #hasEnded = false

  constructor(socket: Socket, frames: SharedTextFrame, longestLineBytes = maxLineBytes) {
    this.#frames = frames
    // Allow two more bytes for the line's CRLF.
    this.#receiver = makeReceiver(longestLineBytes + 2, {
      onMessage: (data, isBinary) => {
        if (this.#error !== undefined) return
        if (frames.kind === 'binary') {
          if (isBinary) this.#messages.push(data)
          else this.#fail(closeCodes.binary, 'text frames are not supported: use binary frames')
        } else if (isBinary) this.#fail(closeCodes.binary, 'binary frames are not supported: use text frames')
        else if (!isUtf8(data)) this.#fail(closeCodes.notUtf8, `${jsonError}: not UTF-8`)
        else if (data.length > 0) this.#messages.push(data)
      },
      onPing: (data) => {
        if (socket.writable && socket.writableLength < maxUnsentForPong) socket.write(frameOf('pong', data))
      },
      onEnd: () => {
        this.#hasEnded = true
      },
      onError: (code, info) => {
        if (code === 'WS_ERR_UNSUPPORTED_MESSAGE_LENGTH')
          this.#fail(
            closeCodes.tooLong,
            `a ${frames.kind === 'binary' ? 'WebSocket message' : 'line'} is longer than ${longestLineBytes} bytes`,
          )
        else if (code === 'WS_ERR_TOO_MANY_BUFFERED_PARTS')
          this.#fail(closeCodes.tooMany, 'a WebSocket message has too many fragments')
        else this.#fail(closeCodes.badFrame, info)
      },
    })
  }

  get flaw(): string | undefined {
    return this.#error
  }

  get hasEnded(): boolean {
    return this.#hasEnded
  }

  get partialBytes(): number {
    return this.#receiver.partialBytes
  }

  unwrap(bytes: Buffer): Buffer | undefined {
    if (this.#error !== undefined || this.#hasEnded) return undefined
    this.#receiver.take(bytes)
    const messages = this.#messages
    if (messages.length === 0) return undefined
    this.#messages = []
    if (this.#frames.kind === 'binary') return Buffer.concat(messages)
    const last = messages.at(-1)!
    if (messages.length === 1 && last.at(-1) === lineFeed) return last
    return Buffer.concat(
      messages.flatMap((message) => (message.at(-1) === lineFeed ? [message] : [message, lineEnd])),
    )
  }

  wrap(lines: Uint8Array): Uint8Array {
    return this.#frames.of(lines)
  }

  farewell(): Uint8Array {
    const code = Buffer.alloc(2)
    code.writeUInt16BE(this.#closeCode)
    return frameOf('close', code)
  }

  /** Records the first error only. Messages completed before it are still delivered. */
  #fail(closeCode: number, info: string): void {
    if (this.#error !== undefined) return
    this.#closeCode = closeCode
    this.#error = info
  }
}
