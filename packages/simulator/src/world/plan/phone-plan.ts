/** A client of the library on a slow link. Its times are in milliseconds from the start of the run. */
export interface PhonePlan {
  readonly name: string
  readonly servers: readonly string[]
  readonly startAtMs: number
  /** The client has the defaults of a page, rather than those of a Node program. */
  readonly isPage: boolean
  /** The bandwidth of its link, in each direction. */
  readonly bytesPerMs: number
  /** Its link's latency, as a multiple of that between servers. */
  readonly latencyFactor: number
  /** Its timers fire only at multiples of this interval, as in a hidden tab. Default: on time. */
  readonly timerEveryMs?: number
  /** The messages that it publishes. Every phone subscribes to all of them. */
  readonly sends: readonly { readonly atMs: number; readonly bytes: number }[]
  /** Its link carries nothing during these periods, and loses nothing. */
  readonly stalls: readonly { readonly atMs: number; readonly forMs: number }[]
  /** When its connection dies without a notice to either end. Default: never. */
  readonly silentAtMs?: number
}
