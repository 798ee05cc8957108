/**
 * The interface of every core: a state machine that takes inputs and the time, and returns effects. It owns no socket,
 * timer or source of randomness, so the same object runs over TCP, in the simulator and in a browser, and a run can be
 * replayed from its inputs.
 */
export interface Machine<Input, Effect> {
  /**
   * Handles one input and returns its effects.
   * @param nowMs Unix milliseconds on the caller's clock; never earlier than in the previous call
   */
  handle(input: Input, nowMs: number): readonly Effect[]
  /** When the machine next wants a `tick` input, in the same time as `nowMs`; undefined: never. */
  nextDeadlineMs(): number | undefined
}

/** Pure platform functions that are not part of the language, injected into a core by its caller. */
export interface Platform {
  encodeUtf8(text: string): Uint8Array
  decodeUtf8(bytes: Uint8Array): string
  /** SHA-256 of the UTF-8 text, as 64 hex digits. */
  sha256Hex(text: string): string
  /** Formats a time as ISO 8601: `2026-12-22T21:00:00.000Z`. */
  isoTime(unixMs: number): string
}
