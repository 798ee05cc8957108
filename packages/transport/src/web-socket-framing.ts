/** WebSocket framing for one client's connection. Incoming frames are parsed by the `ws` library. */
import { isUtf8 } from 'node:buffer'
import type { Socket } from 'node:net'
import type { LineFraming } from '@jwp/lines'
import { jsonError, maxLineBytes } from '@jwp/protocol'
import { inflate, type DeflateAllowance } from './web-socket-deflate.js'
import { compressedFramesOf, frameOf, type SharedTextFrame } from './web-socket-frame.js'
import { makeReceiver, type Receiver, type ReceiverHandlers } from './web-socket-receiver.js'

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
const crlfBytes = 2
const lineEnd = Buffer.of(lineFeed)

export class WebSocketFraming implements LineFraming {
  inflatedBytes = 0
  readonly #frames: SharedTextFrame
  readonly #receiver: Receiver
  readonly #longestLineBytes: number
  readonly #allowance: DeflateAllowance | undefined
  /** Complete messages that have not been unwrapped. */
  #messages: { readonly data: Buffer; readonly isCompressed: boolean }[] = []
  #error: string | undefined
  #closeCode: number = closeCodes.normal
  #hasEnded = false

  /** @param allowance given if compression has been negotiated */
  constructor(
    socket: Socket,
    frames: SharedTextFrame,
    longestLineBytes = maxLineBytes,
    allowance?: DeflateAllowance,
  ) {
    this.#frames = frames
    this.#longestLineBytes = longestLineBytes
    this.#allowance = allowance
    const handlers: ReceiverHandlers = {
      onMessage: (data, isBinary, isCompressed) => {
        if (this.#error !== undefined) return
        if (isBinary === (frames.kind === 'binary')) this.#messages.push({ data, isCompressed })
        else if (isBinary) this.#fail(closeCodes.binary, 'binary frames are not supported: use text frames')
        else this.#fail(closeCodes.binary, 'text frames are not supported: use binary frames')
      },
      onPing: (data) => {
        if (socket.writable && socket.writableLength < maxUnsentForPong) socket.write(frameOf('pong', data))
      },
      onEnd: () => {
        this.#hasEnded = true
      },
      onError: (code, info) => {
        if (code === 'WS_ERR_UNSUPPORTED_MESSAGE_LENGTH') this.#fail(closeCodes.tooLong, this.#tooLong)
        else if (code === 'WS_ERR_TOO_MANY_BUFFERED_PARTS')
          this.#fail(closeCodes.tooMany, 'a WebSocket message has too many fragments')
        else this.#fail(closeCodes.badFrame, info)
      },
    }
    this.#receiver = makeReceiver(longestLineBytes + crlfBytes, handlers, allowance !== undefined)
  }

  get hasMore(): boolean {
    return this.#messages.length > 0
  }

  get flaw(): string | undefined {
    return this.hasMore ? undefined : this.#error
  }

  get hasEnded(): boolean {
    return this.#hasEnded && !this.hasMore
  }

  get partialBytes(): number {
    return this.#receiver.partialBytes
  }

  unwrap(bytes: Buffer): Buffer | undefined {
    if (bytes.length > 0 && this.#error === undefined && !this.#hasEnded) this.#receiver.take(bytes)
    if (!this.hasMore) return undefined
    if (this.#frames.kind === 'binary') return Buffer.concat(this.#messages.splice(0).map(({ data }) => data))
    const texts = this.#takeTexts()
    if (texts.length === 0) return undefined
    if (texts.length === 1 && texts[0]!.at(-1) === lineFeed) return texts[0]
    return Buffer.concat(texts.flatMap((text) => (text.at(-1) === lineFeed ? [text] : [text, lineEnd])))
  }

  /** Inflates at most one message, since a few kilobytes can hold several that are as long as the limit allows. */
  #takeTexts(): Buffer[] {
    const count = this.#messages.findIndex(({ isCompressed }) => isCompressed) + 1 || this.#messages.length
    const texts: Buffer[] = []
    this.inflatedBytes = 0
    for (const { data, isCompressed } of this.#messages.splice(0, count)) {
      const text = isCompressed ? inflate(data, this.#longestLineBytes + crlfBytes) : data
      if (typeof text !== 'string' && isUtf8(text)) {
        if (isCompressed) this.inflatedBytes = text.length
        if (text.length > 0) texts.push(text)
        continue
      }
      // This message came before any error that the receiver has found.
      this.#error = undefined
      this.#messages = []
      if (text === 'too-long') this.#fail(closeCodes.tooLong, this.#tooLong)
      else if (text === 'invalid') this.#fail(closeCodes.notUtf8, 'a compressed message cannot be inflated')
      else this.#fail(closeCodes.notUtf8, `${jsonError}: not UTF-8`)
      break
    }
    return texts
  }

  get #tooLong(): string {
    const what = this.#frames.kind === 'binary' ? 'WebSocket message' : 'line'
    return `a ${what} is longer than ${this.#longestLineBytes} bytes`
  }

  wrap(lines: Uint8Array, isCompressible = false): Uint8Array {
    return isCompressible && this.#allowance !== undefined
      ? compressedFramesOf(lines, this.#frames.kind === 'split-text', this.#allowance)
      : this.#frames.of(lines)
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
