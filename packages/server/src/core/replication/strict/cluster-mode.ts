/**
 * The mode is a fact of the cluster, which each server keeps in its data folder. A server without a flag starts in
 * strict mode, and adopts the mode of its folder, or else of the first cluster that it meets. There are three:
 *
 * - The default: strict, with a record that has a `home`. One member suffices, and it needs no disk.
 * - With `--strict`: `--min-in-sync` members, each with a disk.
 * - The available mode, which has no record.
 */
import { isRestoredTerm } from '@jwp/protocol'
import type { RecordHome, Standing } from '@jwp/protocol/internal'
import type { StrictOptions } from '../../base/options.js'
import type { Shared } from '../../base/shared.js'
import type { Log } from '../log/log.js'
import type { StrictState } from '../log/store-change.js'
import type { Persistence } from '../storage/persistence.js'

export interface ClusterModeNeeds extends Pick<Shared, 'self' | 'turnChanges'> {
  readonly persistence: Pick<Persistence, 'isOn' | 'strict'>
  readonly log: Pick<Log, 'last' | 'lineage'>
  readonly limitsInForce: { leaveStrictMode(): void }
}

export class ClusterMode {
  /** The state of a server that has neither joined nor founded a cluster. It is not stored. */
  readonly #fresh: StrictState

  constructor(
    private readonly needs: ClusterModeNeeds,
    private readonly given: StrictOptions,
  ) {
    this.#fresh = { member: needs.self.id, key: given.freshKey, version: 0, term: 0, home: given.home }
  }

  get state(): StrictState {
    return this.needs.persistence.strict ?? this.#fresh
  }

  /** Undefined with `--strict`. */
  get home(): RecordHome | undefined {
    return this.state.home
  }

  get minInSync(): number {
    return this.home === undefined ? this.given.minInSync : 1
  }

  /** This server has no flag and has never had a peer, so it has no record either, and may adopt any mode. */
  get isUndecided(): boolean {
    return this.home !== undefined && this.state.version === 0
  }

  /** Takes the mode from the data folder. @returns why this server cannot run, if it cannot */
  restore(): string | undefined {
    const { persistence, log } = this.needs
    const stored = persistence.strict
    if (this.given.home === undefined) {
      // `--strict` converts a cluster, which begins with a new record.
      if (stored === undefined || stored.home !== undefined)
        persistence.strict = { ...this.#fresh, term: stored?.term ?? 0 }
    } else if (stored === undefined) {
      // A backup is restored as a new cluster.
      if (log.last > 0 && !isRestoredTerm(log.lineage.at(-1)![0])) this.becomeAvailable()
    } else if (stored.home === undefined) return this.whyCannotAdopt(stored)
    // The previous process may have created a record without noting that. A new key leaves it behind.
    else if (stored.version === 0) persistence.strict = { ...this.#fresh, term: stored.term }
    return undefined
  }

  whyCannotAdopt({ home }: Pick<Standing, 'home'>): string | undefined {
    const hasSyncedDisk = this.needs.persistence.isOn && this.given.isUnsynced !== true
    if (home !== undefined || hasSyncedDisk) return undefined
    return 'the cluster runs with --strict, which requires --data, with fsync (--data-sync on)'
  }

  /** Call before a lost record is created anew. A cluster that now listens on a network moves it to the clock. */
  reconsiderHome(): void {
    if (this.home === 'file' && this.given.home === 'clock') this.useClock()
  }

  /** Only while the cluster has no record. */
  useClock(): void {
    this.needs.persistence.strict = { ...this.state, home: 'clock' }
  }

  becomeAvailable(): void {
    const { persistence, limitsInForce, turnChanges } = this.needs
    persistence.strict = undefined
    limitsInForce.leaveStrictMode()
    turnChanges.note()
  }
}
