/** A link over net-ipc: one frame per flush, closed sockets noticed at once, memory bounded in both directions. */
import type { Socket } from 'node:net'
import { endSoon, hostOf } from '@jwp/lines'
import { maxFrameBytes } from '@jwp/protocol'
import { packFrame, unpackFrame } from './frame.js'
import { FrameSplitter } from './frame-splitter.js'
import type { Link, LinkLimits } from './link.js'
import { MalformedFrame } from './message-pack-guard.js'

export const defaultLinkLimits: LinkLimits = {
  maxFrameBytes,
  unauthenticatedFrameBytes: 1_048_576,
  frameTargetBytes: maxFrameBytes / 8,
  highWaterBytes: 4_194_304,
  handshakeTimeoutMs: 10_000,
  lingerMs: 1_000,
}

export class NetLink implements Link {
  onMessages: ((messages: readonly unknown[]) => void) | undefined
  onClosed: ((info: string) => void) | undefined
  onBlocked: (() => void) | undefined
  onDrained: (() => void) | undefined
  /** Called once, when the peer is authenticated. For counting unauthenticated links. */
  onTrusted: (() => void) | undefined
  readonly remoteHost: string
  readonly #socket: Socket
  readonly #limits: LinkLimits
  readonly #splitter: FrameSplitter
  #queued: unknown[] = []
  #queuedBytes = 0
  #blocked = false
  #closed = false

  /** @param socket a socket whose handshake is done. The link takes over reading it */
  constructor(socket: Socket, limits: LinkLimits) {
    this.#socket = socket
    this.#limits = limits
    this.#splitter = new FrameSplitter(limits.unauthenticatedFrameBytes)
    this.remoteHost = hostOf(socket)
    socket.setNoDelay(true)
    socket.removeAllListeners('readable')
    socket.on('data', (chunk: Buffer) => {
      if (!this.#closed) this.#read(chunk)
    })
    socket.on('end', () => {
      this.fail('the other end closed')
    })
    socket.on('drain', () => {
      if (!this.#blocked) return
      this.#blocked = false
      if (!this.#closed) this.onDrained?.()
    })
    socket.resume()
  }

  get blocked(): boolean {
    return this.#blocked
  }

  get progress(): number {
    return this.#socket.bytesRead
  }

  trust(): void {
    this.#splitter.maxFrameBytes = this.#limits.maxFrameBytes
    this.onTrusted?.()
    this.onTrusted = undefined
  }

  send(message: unknown, approximateBytes = 0): void {
    if (this.#closed) return
    if (this.#queuedBytes + approximateBytes > this.#limits.frameTargetBytes && this.#queued.length > 0)
      this.flush()
    this.#queued.push(message)
    this.#queuedBytes += approximateBytes
  }

  flush(): void {
    if (this.#closed || this.#queued.length === 0) return
    const messages = this.#queued
    this.#queued = []
    this.#queuedBytes = 0
    const buffers = packFrame(messages)
    if (buffers.length === 1) this.#socket.write(buffers[0]!)
    else {
      // Cork, so that all buffers are written in one system call.
      this.#socket.cork()
      for (const buffer of buffers) this.#socket.write(buffer)
      this.#socket.uncork()
    }
    if (this.#blocked || this.#socket.writableLength <= this.#limits.highWaterBytes) return
    this.#blocked = true
    this.onBlocked?.()
  }

  close(): void {
    if (this.#closed) return
    this.flush()
    // An `onBlocked` handler may have closed the link.
    if (this.#closed) return
    this.#closed = true
    endSoon(this.#socket, this.#limits.lingerMs)
  }

  /** Ends the link because of the other end or the network. Called by the owner of the socket. */
  fail(info: string): void {
    if (this.#closed) return
    this.#closed = true
    this.#queued = []
    this.#socket.destroy()
    this.onClosed?.(info)
  }

  #read(chunk: Buffer): void {
    for (const frame of this.#splitter.push(chunk)) {
      const messages = this.#messagesIn(frame)
      if (messages !== undefined) this.onMessages?.(messages)
      // A handler may have closed the link.
      if (this.#closed) return
    }
    if (this.#splitter.flaw !== undefined) this.fail(this.#splitter.flaw)
  }

  #messagesIn(frame: Uint8Array): readonly unknown[] | undefined {
    try {
      return unpackFrame(frame)
    } catch (error) {
      this.fail(error instanceof MalformedFrame ? error.message : `a frame cannot be read: ${String(error)}`)
      return undefined
    }
  }
}
