/** An outer framing around the lines, such as WebSocket frames. */
export interface LineFraming {
  /**
   * Consumes received bytes, and returns any complete lines of text. Control frames, such as ping and close, are
   * handled by the framing itself.
   */
  unwrap(bytes: Buffer): Buffer | undefined
  /** `unwrap` has kept back complete messages. Call it again, without bytes. */
  readonly hasMore?: boolean
  /** How much of the last result of `unwrap` was inflated. */
  readonly inflatedBytes?: number
  /** An error message for the peer. Once it is set, all further input is discarded. */
  readonly flaw: string | undefined
  /** The other end has said that it will send no more. */
  readonly hasEnded: boolean
  /** Roughly how much of an incomplete message has arrived. Control frames do not count. */
  readonly partialBytes?: number
  /**
   * Frames the lines. Unless it is compressed, the result is cached within a turn, so that one buffer can be written to
   * many connections.
   */
  wrap(lines: Uint8Array, isCompressible?: boolean): Uint8Array
  /** Returns the close frame. */
  farewell(): Uint8Array
}

/** The framed bytes decoded per step. This many bytes of tiny frames take about a third of a millisecond. */
export const framedStepBytes = 4_096
