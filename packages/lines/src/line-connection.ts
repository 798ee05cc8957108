/**
 * One end of a JSON-lines connection. Input is parsed line by line. Output is already encoded, so one buffer can be
 * written to many connections.
 */
import { isUtf8 } from 'node:buffer'
import type { Socket } from 'node:net'
import {
  commandLine,
  maxLineBytes,
  readActivityLines,
  type ActivityLines,
  type ClientLine,
} from '@jwp/protocol'
import { endSoon } from './end-soon.js'
import { framedStepBytes, type LineFraming } from './line-framing.js'
import { isCut, LineSplitter, type Splitter } from './line-splitter.js'
import {
  parseModifiedUtf8Line,
  parseUtf8Line,
  readModifiedUtf8ClientLine,
  readUtf8ClientLine,
} from './parse-json.js'
import { sliceBytes, SlicedOutput } from './sliced-output.js'
import {
  certificateOf,
  hostOf,
  isFromThisMachine,
  reachedAtOf,
  type PeerCertificate,
} from './socket-facts.js'
import type { TurnReader, TurnShare } from './turn-share.js'
import { WriteUtfSplitter } from './write-utf-splitter.js'

export interface LineConnectionOptions {
  /** How the peer frames its input. With `lines` and `write-utf`, output is plain lines. */
  readonly dialect: 'lines' | 'write-utf' | 'mqtt'
  /** The maximum length of an incoming line, in bytes. Each connection may buffer one such line. Default: 1 MiB. */
  readonly maxLineBytes?: number
  /** Report an over-long line as unreadable, with its tail, and continue after it. By default it ends all parsing. */
  readonly passesLongLines?: boolean
  /**
   * The send buffer size above which `onBlocked` is called, in bytes. A higher value means fewer pauses but more memory
   * per slow reader. Default: 1 MiB.
   */
  readonly highWaterBytes?: number
  /**
   * How long a peer that has half-closed (`printf … | nc`) still gets answers, in milliseconds. A higher value lets
   * slower answers through; a lower one detects a dead client sooner. Default: 1,000, since the last acknowledgement
   * may take that long on a busy machine.
   */
  readonly halfOpenMs?: number
  /**
   * After `close()`, how long to wait for the peer to close its side, in milliseconds. A peer with unsent output gets
   * 15 times as long. Raise it for slow links; lower it to free dead peers' sockets sooner. Default: 2,000.
   */
  readonly lingerMs?: number
  /** An outer framing, such as WebSocket. Default: none. */
  readonly framing?: LineFraming | undefined
  /** An HTTP proxy has forwarded the connection. Default: false. */
  readonly isForwarded?: boolean
  /** The scheduler that shares event-loop time between connections. Without it, input is handled immediately. */
  readonly turns?: TurnShare | undefined
  /**
   * With `turns`, called when an input handler throws, after which the connection is closed. If absent, the exception
   * is rethrown.
   */
  readonly onError?: ((error: unknown) => void) | undefined
}

/**
 * The connection stops reading when its unsent output exceeds this multiple of `highWaterBytes`. Deliveries already
 * pause at `highWaterBytes`, so this only stops a peer that sends requests without reading the answers.
 */
const maxUnsentMarks = 8

const smallChunkBytes = 1_024

const lineFeed = 0x0a
/** An empty list shared by all connections. */
const none: readonly Buffer[] = []
const noBytes = Buffer.alloc(0)

export class LineConnection implements TurnReader {
  /**
   * Called with each line's JSON value and its length on the wire. `line` is valid only during the call. Set this in
   * the turn in which you get the connection: lines that arrive while it is unset are lost.
   */
  onValue: ((value: unknown, bytes: number, line?: Buffer) => void) | undefined
  /** Servers set this instead of `onValue`. It gets each parsed command, with any message body left as raw bytes. */
  onClientLine: ((line: ClientLine) => void) | undefined
  /**
   * An optional fast path that gets consecutive ordinary publish commands as one batch. If it is unset, they go to
   * `onClientLine` one by one.
   */
  onActivityLines: ((lines: ActivityLines) => void) | undefined
  /**
   * Called for an unparseable line, with error text suitable for the peer. The connection is still open, so the handler
   * can answer and then close. `line` is the line, or its tail if it was too long, or undefined if the stream cannot
   * continue.
   */
  onGarbled: ((info: string, line: Buffer | undefined) => void) | undefined
  /** Receives raw bytes instead of the line handlers, for a protocol without lines. */
  onBytes: ((bytes: Buffer) => void) | undefined
  /** The socket has read something, which may be less than a line. */
  onRead: (() => void) | undefined
  /** Called when the peer has finished sending. `onClosed` follows soon. */
  onEnded: (() => void) | undefined
  /**
   * Called once when the peer or the network ends the connection. `isReset` means an abrupt end, as when the peer is
   * killed with unread data in its socket.
   */
  onClosed: ((isReset: boolean) => void) | undefined
  /** Called once after a local `close()`, when the socket has finally closed. */
  onOver: ((isReset: boolean) => void) | undefined
  /** Called when unsent output exceeds the high-water mark. Avoid large writes until `onDrained`. */
  onBlocked: (() => void) | undefined
  onDrained: (() => void) | undefined
  readonly dialect: LineConnectionOptions['dialect']
  readonly remoteHost: string
  /** The peer is on another machine, or behind a proxy. */
  readonly isRemote: boolean
  /** The local address to which the peer connected. */
  readonly reachedAt: string
  readonly certificate: PeerCertificate | undefined
  readonly #socket: Socket
  readonly #splitter: Splitter
  /** The same object as `#splitter`, if the dialect is `lines`. */
  readonly #lineSplitter: LineSplitter | undefined
  readonly #maxLineBytes: number
  readonly #passesLongLines: boolean
  readonly #highWaterBytes: number
  readonly #halfOpenMs: number
  readonly #lingerMs: number
  #blocked = false
  /** Reading is suspended because the peer sends requests without reading the answers. */
  #isChoked = false
  #isPaused = false
  #closed = false
  readonly #turns: TurnShare | undefined
  readonly #onError: LineConnectionOptions['onError']
  readonly #framing: LineFraming | undefined
  /** Set while a long buffer is being written in slices. All later output waits behind it. */
  #sliced: SlicedOutput | undefined
  /** Received chunks that have not been unframed yet. */
  #framed: Buffer[] = []
  /** Received chunks that have not been split into lines yet. */
  #chunks: Buffer[] = []
  /** Complete lines of a chunk that were not handled yet, from `#nextIndex` on. */
  #waiting: readonly Buffer[] = none
  #nextIndex = 0
  #isDispatching = false
  #tookEnd = false
  #errorReported = false
  #hasEnded = false
  #halfOpenTimer: NodeJS.Timeout | undefined

  /** Enables TCP keep-alive: after this idle time, the kernel probes the peer ten times, a second apart. */
  keepAlive(idleMs: number): void {
    this.#socket.setKeepAlive(true, idleMs)
  }

  constructor(socket: Socket, options: LineConnectionOptions) {
    this.#socket = socket
    this.dialect = options.dialect
    this.remoteHost = hostOf(socket)
    this.isRemote = options.isForwarded === true || !isFromThisMachine(socket)
    this.reachedAt = reachedAtOf(socket)
    this.certificate = certificateOf(socket)
    const limit = options.maxLineBytes ?? maxLineBytes
    this.#maxLineBytes = limit
    this.#passesLongLines = options.passesLongLines ?? false
    if (options.dialect === 'lines') this.#lineSplitter = new LineSplitter(limit, this.#passesLongLines)
    this.#splitter = this.#lineSplitter ?? new WriteUtfSplitter(limit)
    this.#highWaterBytes = options.highWaterBytes ?? 1_048_576
    this.#halfOpenMs = options.halfOpenMs ?? 1_000
    this.#lingerMs = options.lingerMs ?? 2_000
    this.#turns = options.turns
    this.#onError = options.onError
    this.#framing = options.framing
    socket.setNoDelay(true)
    socket.on('data', (chunk: Buffer) => {
      if (this.#closed) return
      this.onRead?.()
      if (this.#framing === undefined) this.#chunks.push(chunk)
      else this.#framed.push(chunk)
      this.#dispatch()
    })
    socket.on('end', () => {
      const hadEnded = this.#hasEnded
      this.#hasEnded = true
      if (this.#closed || hadEnded) return
      this.#dispatch()
      if (!this.#isClosed()) this.onEnded?.()
    })
    socket.on('error', () => {
      this.#onSocketClosed(true)
    })
    socket.on('close', () => {
      this.#onSocketClosed(!this.#hasEnded)
    })
    socket.on('drain', () => {
      this.#sliced?.flush()
      if (this.#sliced?.waitingBytes === 0) this.#sliced = undefined
      if (this.#sliced !== undefined) return
      if (this.#isChoked) {
        this.#isChoked = false
        this.#dispatch()
      }
      if (!this.#blocked) return
      this.#blocked = false
      if (!this.#closed) this.onDrained?.()
    })
  }

  get blocked(): boolean {
    return this.#blocked
  }

  /** Bytes written that the kernel has not accepted yet. */
  get unsentBytes(): number {
    return this.#socket.writableLength + (this.#sliced?.waitingBytes ?? 0)
  }

  /**
   * False while the socket is paused. Node may still buffer input then, so `readBytes` can grow without a call to
   * `onRead`.
   */
  get isReading(): boolean {
    return !this.#socket.isPaused()
  }

  /** Bytes read since the connection opened. */
  get readBytes(): number {
    return this.#socket.bytesRead
  }

  /** How much of an incomplete line has arrived. */
  get partialBytes(): number {
    return (this.#splitter.partialBytes ?? 0) + (this.#framing?.partialBytes ?? 0)
  }

  /** @internal The memory of an inflated message whose lines wait to be handled. */
  get inflatedBytes(): number {
    return this.#waiting.length + this.#chunks.length > 0 ? (this.#framing?.inflatedBytes ?? 0) : 0
  }

  /**
   * Writes encoded, newline-terminated lines. The buffer is not copied, so do not change it afterwards.
   * @param isCompressible the framing may compress the lines. They must hold no credential
   */
  write(lines: Uint8Array, isCompressible = false): void {
    if (this.#closed) return
    if (lines.length > sliceBytes && this.#takesSlices)
      this.#sliced ??= new SlicedOutput(this.#socket, this.#framing)
    if (this.#sliced !== undefined) this.#sliced.write(lines)
    else this.#socket.write(this.#framing === undefined ? lines : this.#framing.wrap(lines, isCompressible))
    const { unsentBytes } = this
    if (unsentBytes > maxUnsentMarks * this.#highWaterBytes) this.#isChoked = true
    if (this.#blocked || unsentBytes <= this.#highWaterBytes) return
    this.#blocked = true
    this.onBlocked?.()
  }

  /** @internal Keeps all output in the socket's buffer until `uncork` or `close`. */
  cork(): void {
    this.#socket.cork()
  }

  /** @internal */
  uncork(): void {
    this.#socket.uncork()
  }

  /** Whether the socket copies its output. A WebSocket message of lines must not be cut, but one of MQTT may be. */
  get #takesSlices(): boolean {
    return this.dialect === 'mqtt' && (this.#framing !== undefined || 'encrypted' in this.#socket)
  }

  writeCommand(command: object): void {
    this.write(Buffer.from(commandLine(command)))
  }

  /** Stops reading. Lines that are here already wait, in order, for `resume`. */
  pause(): void {
    if (this.#closed) return
    this.#isPaused = true
    this.#socket.pause()
  }

  resume(): void {
    if (!this.#isPaused || this.#closed) return
    this.#isPaused = false
    this.#dispatch()
  }

  /** Sends what was written, then ends. What still comes in is thrown away; only `onOver` is called afterwards. */
  close(): void {
    if (this.#closed) return
    this.#closed = true
    this.#forgetUnread()
    clearTimeout(this.#halfOpenTimer)
    this.#sliced?.flush(true)
    if (this.#framing !== undefined) this.#socket.write(this.#framing.farewell())
    endSoon(this.#socket, this.#lingerMs)
    // Keep reading, or the kernel would answer the peer's next line with a reset, which could discard our final output.
    this.#socket.resume()
  }

  /** Closes immediately, dropping any output that the kernel has not accepted. */
  destroy(): void {
    this.#sliced = undefined
    this.close()
    this.#socket.destroy()
  }

  /** Handles one line, or one batch of publish lines, for `TurnShare`. Returns whether more input is ready. */
  step(): boolean {
    if (this.#isStopped()) return false
    this.#isDispatching = true
    this.#dispatchNext()
    this.#isDispatching = false
    if (this.#hasUnread() && !this.#isStopped()) return true
    this.#adjustReading()
    return false
  }

  abort(error: unknown): void {
    if (this.#onError === undefined) throw error
    this.#onError(error)
    this.#onSocketClosed(true)
  }

  #dispatchNext(): void {
    if (this.#nextIndex < this.#waiting.length) this.#dispatchLine(this.#nextLine())
    else if (this.#chunks.length > 0) {
      this.#dispatchChunk(this.#chunks.shift()!)
      // If the time slice ended after the split, a line that came later on another connection would overtake this one.
      if (this.#nextIndex < this.#waiting.length && !this.#isStopped()) this.#dispatchLine(this.#nextLine())
    } else if (this.#framed.length > 0) this.#unwrap(this.#framing!, this.#framed.shift()!)
    else if (this.#hasEnded && !this.#tookEnd) {
      this.#tookEnd = true
      this.#take(this.#splitter.end())
    }
    if (this.#nextIndex >= this.#waiting.length) this.#reportError()
  }

  #unwrap(framing: LineFraming, chunk: Buffer): void {
    if (chunk.length > framedStepBytes) this.#framed.unshift(chunk.subarray(framedStepBytes))
    // Copy the slice, or a partial line would keep the whole chunk in memory.
    const bytes = chunk.length > framedStepBytes ? Buffer.from(chunk.subarray(0, framedStepBytes)) : chunk
    const text = framing.unwrap(bytes)
    if (text !== undefined) this.#chunks.push(text)
    if (framing.hasMore === true) this.#framed.unshift(noBytes)
    if (!framing.hasEnded || this.#hasEnded) return
    this.#hasEnded = true
    this.#framed = []
    this.onEnded?.()
  }

  /**
   * If the chunk starts with ordinary publish lines, dispatches them as a batch and leaves the rest for the next step.
   * Otherwise splits it into lines.
   */
  #dispatchChunk(chunk: Buffer): void {
    if (this.onBytes !== undefined) return this.onBytes(chunk)
    if (this.onActivityLines === undefined || this.#lineSplitter === undefined)
      return this.#take(this.#splitter.push(chunk))
    if (!this.#lineSplitter.isBetweenLines) {
      const next = chunk.indexOf(lineFeed) + 1
      if (next > 0 && next < chunk.length) this.#chunks.unshift(chunk.subarray(next))
      return this.#take(this.#splitter.push(next > 0 ? chunk.subarray(0, next) : chunk))
    }
    const lines = chunk.length > this.#maxLineBytes ? undefined : readActivityLines(chunk)
    if (lines === undefined || !isUtf8(chunk.subarray(0, lines.end)))
      return this.#take(this.#splitter.push(chunk))
    if (lines.end < chunk.length) this.#chunks.unshift(chunk.subarray(lines.end))
    this.onActivityLines(lines)
  }

  /** Releases the list with its last line, or every idle connection would keep its last chunk in memory. */
  #nextLine(): Buffer {
    const line = this.#waiting[this.#nextIndex++]!
    if (this.#nextIndex >= this.#waiting.length) this.#take(none)
    return line
  }

  #take(lines: readonly Buffer[]): void {
    this.#waiting = lines
    this.#nextIndex = 0
  }

  #dispatch(): void {
    // A handler that pauses and resumes re-enters here. The outer call continues the work.
    if (this.#isDispatching) return
    if (this.#isStopped()) return this.#adjustReading()
    if (this.#turns === undefined) while (this.step());
    else this.#turns.serve(this)
    this.#adjustReading()
  }

  #reportError(): void {
    const error = this.#splitter.flaw ?? (this.#chunks.length > 0 ? undefined : this.#framing?.flaw)
    if (error === undefined || this.#errorReported || this.#isStopped()) return
    this.#errorReported = true
    this.onGarbled?.(error, undefined)
  }

  /** Pauses or resumes the socket, so that no more is read than can be handled. */
  #adjustReading(): void {
    if (this.#closed) return
    if (this.#hasOnlySmallChunk()) return
    if (this.#hasUnread() || this.#isStopped()) this.#socket.pause()
    else {
      if (this.#socket.isPaused()) this.#socket.resume()
      this.#endIfDone()
    }
  }

  /**
   * Whether only one small chunk awaits its turn. That is common with thousands of clients, and pausing the socket
   * would cost more than buffering it.
   */
  #hasOnlySmallChunk(): boolean {
    if (this.#chunks.length !== 1 || this.#waiting.length + this.#framed.length > 0) return false
    return this.#chunks[0]!.length <= smallChunkBytes && !this.#isStopped()
  }

  #hasUnread(): boolean {
    const hasLines =
      this.#nextIndex < this.#waiting.length || this.#chunks.length > 0 || this.#framed.length > 0
    return hasLines || (this.#hasEnded && !this.#tookEnd)
  }

  #forgetUnread(): void {
    this.#waiting = none
    this.#chunks = []
    this.#framed = []
    this.#turns?.forget(this)
  }

  #dispatchLine(line: Buffer): void {
    if (isBlank(line)) return
    if (this.#passesLongLines && isCut(line)) {
      this.onGarbled?.(`a line is longer than ${this.#maxLineBytes} bytes`, line)
      return
    }
    const isPlain = this.dialect === 'lines'
    if (this.onClientLine) {
      const read = isPlain ? readUtf8ClientLine(line) : readModifiedUtf8ClientLine(line)
      if (read.ok) this.onClientLine(read.line)
      else this.onGarbled?.(read.info, line)
      return
    }
    const parsed = isPlain ? parseUtf8Line(line) : parseModifiedUtf8Line(line)
    if (parsed.ok) this.onValue?.(parsed.value, line.length, line)
    else this.onGarbled?.(parsed.info, line)
  }

  #isStopped(): boolean {
    return this.#isPaused || this.#closed || this.#isChoked
  }

  /**
   * Once the peer has half-closed and all its input is handled, closes after `halfOpenMs`, so that late answers still
   * reach it.
   */
  #endIfDone(): void {
    if (!this.#hasEnded || this.#hasUnread() || this.#isStopped()) return
    clearTimeout(this.#halfOpenTimer)
    const close = (): void => {
      if (this.#isStopped()) return
      this.close()
      this.onClosed?.(false)
    }
    // Thousands of these timers can be due at once, as after a proxy's restart.
    this.#halfOpenTimer = setTimeout(
      () => (this.#turns === undefined ? close() : this.#turns.later(close)),
      this.#halfOpenMs,
    )
  }

  /** Re-reads the flag, since a handler may have closed the connection. */
  #isClosed(): boolean {
    return this.#closed
  }

  #onSocketClosed(isReset: boolean): void {
    if (this.#closed) {
      const { onOver } = this
      this.onOver = undefined
      onOver?.(isReset)
      return
    }
    this.#closed = true
    this.#forgetUnread()
    clearTimeout(this.#halfOpenTimer)
    this.#socket.destroy()
    this.onClosed?.(isReset)
  }
}

function isBlank(line: Buffer): boolean {
  // Fast path: nearly every line starts with `{`.
  if (line[0] === 0x7b) return false
  const isMarked = line[0] === 0xef && line[1] === 0xbb && line[2] === 0xbf
  for (const byte of isMarked ? line.subarray(3) : line)
    if (byte !== 0x20 && byte !== 0x09 && byte !== 0x0a && byte !== 0x0d) return false
  return true
}
