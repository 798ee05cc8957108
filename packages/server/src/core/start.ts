/** Startup: searches for this server's cluster, or starts a new one. */
import type { Log } from './replication/log/log.js'
import type { Quarantine } from './replication/log/quarantine.js'
import type { ServerOptions } from './options.js'
import type { Outbox } from './outbox.js'
import type { Deadpool } from './replication/tree/deadpool.js'
import type { Founding } from './replication/tree/founding.js'
import type { ParentSearch } from './replication/tree/parent-search.js'
import type { Turn } from './turn.js'

export interface StartNeeds {
  readonly options: Pick<ServerOptions, 'remote' | 'peers' | 'contacts'>
  readonly log: Pick<Log, 'last'>
  readonly deadpool: Pick<Deadpool, 'candidates' | 'hasRemembered' | 'forgetRemembered'>
  readonly search: Pick<ParentSearch, 'begin'>
  readonly founding: Pick<Founding, 'found'>
  readonly quarantine: Pick<Quarantine, 'restore'>
  readonly turn: Pick<Turn, 'begin'>
  readonly outbox: Pick<Outbox, 'report'>
}

export class Start {
  readonly #needs: StartNeeds

  constructor(needs: StartNeeds) {
    this.#needs = needs
  }

  begin(): void {
    const { options, log, deadpool, search, founding, turn, outbox } = this.#needs
    this.#needs.quarantine.restore()
    turn.begin()
    // A former member searches for its cluster even if it was the root: the others may have continued without it.
    const known = deadpool.candidates().length
    const hasNetwork = options.remote === undefined && log.last > 0 && known > 0
    if (hasNetwork) outbox.report({ event: 'asking-remembered', count: known, named: undefined })
    if (hasNetwork || options.remote !== undefined || options.peers !== undefined)
      return search.begin({ left: undefined })
    // Do not even probe them as root: two clusters must not merge just because their servers once met.
    if (deadpool.hasRemembered) {
      outbox.report({ event: 'remembered-left-alone', count: options.contacts.length })
      deadpool.forgetRemembered()
    }
    founding.found({ isCertainlyAlone: true })
  }
}
