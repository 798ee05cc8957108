/** The options and results of one workload run. */
import type { PatternName } from './traffic-patterns.js'

export interface CellOptions {
  readonly system: string
  readonly servers?: number
  readonly readers?: number
  readonly publishers?: number
  readonly clients?: number
  readonly seconds?: number
  /** How long the load runs before measuring starts. */
  readonly warmUpSeconds?: number
  /** JWP's log has its default limits, which a warm-up of 30 s does not reach. */
  readonly hasDefaultLimits?: boolean
  readonly window?: number
  /** Messages per second. */
  readonly rate?: number
  readonly padBytes?: number
  readonly topics?: number
  readonly rooms?: number
  /** Number of members per room. */
  readonly members?: number
  /** Whether readers subscribe to all topics with a wildcard filter. */
  readonly hasWildcard?: boolean
  /** For the kill workload: kill nothing, to measure this machine's baseline delivery gaps. */
  readonly isUndisturbed?: boolean
  /** For the kill workload: kill the server that orders messages. */
  readonly killsLeader?: boolean
  /** MQTT sessions end with their connections. */
  readonly isClean?: boolean
  /** The traffic pattern of the random-traffic workloads. */
  readonly pattern?: PatternName
  /** All clients connect to the last server, so the root has none. */
  readonly isAtLeaf?: boolean
  readonly cpuProfiles?: string
}

/** Measurements by name. A value is undefined if the measured event never happened. */
export type Figures = Readonly<Record<string, number | undefined>>

export interface Outcome {
  readonly figures: Figures
  /** The resource that limited the result. */
  readonly bottleneck?: string
}

export type Workload = (options: CellOptions) => Promise<Outcome>
