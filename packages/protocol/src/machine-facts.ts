/** What only the shell of a server knows of its machine. `jwp doctor` judges it. */
import { count, flag, maybe, record, type Check } from './shape.js'

export interface MachineFacts {
  /** In Unix milliseconds. Absent: it speaks no TLS. */
  readonly certificateEndsMs?: number | undefined
  /** Under its data folder. */
  readonly disk?: { readonly bytes: number; readonly freeBytes: number } | undefined
  /** How many it may have. Absent: the system does not tell. */
  readonly openFiles?: number | undefined
  /** By how much its timers were late in the last ten minutes, all together. */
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
