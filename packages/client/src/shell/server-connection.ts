/** A connection to a server, as the driver of a client needs it: over TCP in Node, over WebSocket in a browser. */
import type { Endpoint } from '@jwp/protocol'

export interface ServerConnection {
  /** Called for each line, with its parsed JSON value, its length and its original text. */
  onValue: ((value: unknown, bytes: number, line?: { toString(): string }) => void) | undefined
  /** Called for an unparseable line, with its last characters. `end` is undefined if the stream cannot continue. */
  onUnreadable: ((info: string, end: string | undefined) => void) | undefined
  /** Called when part of a line has arrived. */
  onProgress?: () => void
  /** Called when the server or the network closes the connection. */
  onClosed: (() => void) | undefined
  /** `send` should get at most this many characters, unless they are one line. Default: 1,048,576. */
  readonly batchLength?: number
  /** Sends newline-terminated lines. */
  send(lines: string): void
  /** Stops dispatching lines until `resume`. */
  pause(): void
  resume(): void
  /** Closes the connection after flushing its output. */
  close(): void
}

/** A server handles nothing of a WebSocket message until it is complete, which takes long on a slow link. */
export const webSocketBatchLength = 8_192

/** The callbacks of a dial. Exactly one is called, asynchronously. */
export interface DialOutcome {
  /** A look-up of the host is slow, or has ended after being reported as slow. Only Node reports this. */
  onLookup?(state: 'resolving' | 'resolved'): void
  onOpen(line: ServerConnection): void
  onFailure(info: string): void
}

/** The server to dial, with TLS settings if the connection is to be encrypted. */
export interface DialPlan<Tls> extends Endpoint {
  readonly tls: Tls | undefined
}
