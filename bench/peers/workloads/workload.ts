/** What one cell measures, and what it says afterwards. */
import type { PatternName } from './traffic-patterns.js'

export interface CellOptions {
  readonly system: string
  readonly servers?: number
  readonly readers?: number
  readonly publishers?: number
  readonly clients?: number
  readonly seconds?: number
  /** Load that runs before anything counts. */
  readonly warmUpSeconds?: number
  readonly window?: number
  /** Messages per second. */
  readonly rate?: number
  readonly padBytes?: number
  readonly topics?: number
  readonly rooms?: number
  /** Of each room. */
  readonly members?: number
  /** Readers want all topics, by a filter with a wildcard. */
  readonly hasWildcard?: boolean
  /** Of the row with a killed server: nobody is killed, which shows what the silences of this machine are. */
  readonly isUndisturbed?: boolean
  /** Of the same row: the server that orders messages is killed. */
  readonly killsLeader?: boolean
  /** MQTT sessions end with their connections. */
  readonly isClean?: boolean
  /** Who publishes to whom, in the rows with random traffic. */
  readonly pattern?: PatternName
  /** All clients connect to the last server, so the root has none. */
  readonly isAtLeaf?: boolean
  readonly cpuProfiles?: string
}

/** Numbers by name; undefined: it never came to that. */
export type Figures = Readonly<Record<string, number | undefined>>

export interface Outcome {
  readonly figures: Figures
  /** What was full. */
  readonly bottleneck?: string
}

export type Workload = (options: CellOptions) => Promise<Outcome>
