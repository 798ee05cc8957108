/** A snapshot of a playground simulation for display, as plain data. */
import type { Lamps } from '../checks/live/live-judge.js'
import type { Flight } from './flights.js'
import type { LineState } from './perform.js'
import type { StoryLine } from './story.js'

export interface SeenServer {
  readonly name: string
  readonly state: 'root' | 'child' | 'orphan' | 'paused' | 'dead'
  /** The server's parent, or its last parent if it is an orphan or dead. Undefined for a root. */
  readonly parent: string | undefined
  /** The last index of the server's log. */
  readonly last: number
  /** The index up to which the server has delivered. */
  readonly applied: number
  /** The number of entries that wait for a log index. */
  readonly pending: number
}

export interface SeenClient {
  readonly name: string
  /** The server at which the client is, or was last, logged in. */
  readonly server: string | undefined
  readonly isLoggedIn: boolean
  readonly isReading: boolean
  readonly published: number
  /** The number of published messages that await their acknowledgement. */
  readonly unacknowledged: number
}

export interface Picture {
  /** Milliseconds since the simulation was first displayed. */
  readonly atMs: number
  readonly servers: readonly SeenServer[]
  readonly clients: readonly SeenClient[]
  readonly hasClock: boolean
  readonly lines: readonly LineState[]
  /** Hosts that are cut off from all others. */
  readonly apart: readonly string[]
  readonly lamps: Lamps
  readonly published: number
  readonly delivered: number
  /** The network frames sent since the last display update. */
  readonly flights: readonly Flight[]
  /** The changes of the cluster's topology since the last display update. */
  readonly news: readonly StoryLine[]
}

/** The detail view of one server. */
export interface CloseLook {
  readonly name: string
  readonly first: number
  readonly last: number
  readonly committed: number
  readonly applied: number
  readonly pending: number
  readonly children: readonly string[]
  /** The server's ancestors, from its parent to the root. */
  readonly above: readonly string[]
  readonly heirs: readonly string[]
  /** The server's recent events and messages, oldest first. */
  readonly story: readonly StoryLine[]
}
