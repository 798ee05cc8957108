/** A connection to a server, as the driver of a client needs it: over TCP in Node, over WebSocket in a browser. */
import type { Endpoint } from '@jwp/protocol'

export interface ServerLine {
  /** One line, parsed: any JSON value. `bytes`: its length. `line`: as it came. */
  onValue: ((value: unknown, bytes: number, line?: { toString(): string }) => void) | undefined
  /** A line that cannot be read. `end`: its last characters; undefined: nothing can be read behind it. */
  onUnreadable: ((info: string, end: string | undefined) => void) | undefined
  /** The other end or the network has ended it. */
  onClosed: (() => void) | undefined
  /** Finished lines. */
  send(lines: string): void
  /** Nothing is handed over until `resume`. */
  pause(): void
  resume(): void
  /** After what was sent has left. */
  close(): void
}

/** Exactly one of them is called, and not at once. */
export interface DialOutcome {
  onOpen(line: ServerLine): void
  onFailure(info: string): void
}

/** Where to, and the means to speak TLS, if that is wanted. */
export interface DialPlan<Tls> extends Endpoint {
  readonly tls: Tls | undefined
}
