/** Facts about a server's host that only its shell knows. `jwp doctor` checks them. */
import { count, flag, maybe, record, type Check } from './shape.js'

export interface MachineFacts {
  /** When the TLS certificate expires, in Unix milliseconds; absent without TLS. */
  readonly certificateEndsMs?: number | undefined
  /** The disk that holds the data folder. */
  readonly disk?: { readonly bytes: number; readonly freeBytes: number } | undefined
  /** The limit on open files; absent if the system does not report it. */
  readonly openFiles?: number | undefined
  /** The total lateness of the server's timers over the last ten minutes. */
  readonly stoodStillMs: number
  /** A client has come from another machine. */
  readonly hasFarClients: boolean
}

export const machineFactsShape: Check<MachineFacts> = record({
  certificateEndsMs: maybe(count),
  disk: maybe(record({ bytes: count, freeBytes: count })),
  openFiles: maybe(count),
  stoodStillMs: count,
  hasFarClients: flag,
})
