/**
 * Limits that can change at runtime, because they are read on each use. All others are fixed until a restart, and some
 * must be the same on all servers.
 */
import type { GrowthOptions, Limits, ServerOptions } from './options.js'

export type LiveLimits = Pick<Limits, 'maxChildren' | 'retentionMs' | 'retentionBytes'> &
  Partial<Pick<Limits, 'maxConnections'>> &
  Pick<GrowthOptions, 'maxClients'>

type Mutable<Type> = { -readonly [Name in keyof Type]: Type[Name] }

export class LimitsInForce {
  readonly #limits: Mutable<Limits>
  readonly #growth: Mutable<GrowthOptions>
  /** The server's options, whose limits `change` updates in place. */
  readonly options: ServerOptions

  constructor(given: ServerOptions) {
    this.#limits = { ...given.limits }
    this.#growth = { ...given.growth }
    this.options = { ...given, limits: this.#limits, growth: this.#growth }
  }

  change(
    { maxClients, ...limits }: LiveLimits,
    settings: ServerOptions['settings'] = this.options.settings,
  ): void {
    Object.assign(this.options, { settings })
    Object.assign(this.#limits, limits)
    this.#growth.maxClients = maxClients
  }

  /** This server follows its cluster into the available mode. */
  leaveStrictMode(): void {
    Object.assign(this.options, { strict: undefined })
  }
}
