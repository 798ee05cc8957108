/**
 * Ranks logs that share no history. A server that restarts empty founds a second log, and its clients decide how long
 * that grows. So between unrelated logs, length and term do not count: the older one is senior, if it is established.
 */
import { asServerId, serverNameOf, type Epoch, type ServerId, type ServerMessageOf } from '@jwp/protocol'
import type { ServerOptions } from '../../options.js'
import type { Self } from '../../self.js'
import type { ReplicationHost } from '../host.js'
import type { Log } from '../log/log.js'
import type { Children } from './children.js'
import type { Deadpool } from './deadpool.js'

export type Origin = NonNullable<ServerMessageOf<'PROBE'>['origin']>

/** A log's first term, and a running server that has this log. */
interface Side {
  readonly term: Epoch
  readonly id: ServerId
}

export interface OriginsNeeds {
  readonly host: { readonly screening: Pick<ReplicationHost['screening'], 'hasRules'> }
  readonly self: Pick<Self, 'id'>
  readonly options: Pick<ServerOptions, 'startedAtMs'>
  readonly log: Pick<Log, 'epochAt' | 'lastEpoch'>
  readonly children: Pick<Children, 'count'>
  readonly deadpool: Pick<Deadpool, 'path'>
}

export class Origins {
  readonly #needs: OriginsNeeds

  constructor(needs: OriginsNeeds) {
    this.#needs = needs
  }

  /** Undefined: the log is empty. */
  own(): Origin | undefined {
    const { log, children, deadpool, host } = this.#needs
    const term = log.epochAt(1)
    if (term === undefined) return undefined
    const hasCompany = children.count > 0 || deadpool.path.length > 0
    return { term, isEstablished: hasCompany || log.lastEpoch !== term || host.screening.hasRules() }
  }

  /** Which of two roots is senior by origin. Undefined: their lengths decide. */
  senior(other: { readonly id: ServerId; readonly origin?: Origin | undefined }): 'we' | 'they' | undefined {
    const [ours, theirs] = [this.own(), other.origin]
    if (ours === undefined || theirs === undefined) return undefined
    const we = { term: ours.term, id: this.#needs.self.id }
    const they = { term: theirs.term, id: other.id }
    if (ours.isEstablished && this.isOlder(we, they)) return 'we'
    return theirs.isEstablished && this.isOlder(they, we) ? 'they' : undefined
  }

  /** Whether the logs are unrelated, and `a` is known to be the older. */
  isOlder(a: Side, b: Side): boolean {
    if (a.term === b.term) return false
    const [founderOfA, founderOfB] = [founderOf(a.term), founderOf(b.term)]
    // Of two runs of one server, the one that still runs is the later, whatever its clock says.
    if (
      serverNameOf(founderOfA) === serverNameOf(founderOfB) &&
      (a.id === founderOfA) !== (b.id === founderOfB)
    )
      return b.id === founderOfB
    const { startedAtMs } = this.#needs.options
    const [startOfA, startOfB] = [startedAtMs?.(founderOfA), startedAtMs?.(founderOfB)]
    return startOfA !== undefined && startOfB !== undefined && startOfA < startOfB
  }
}

const founderOf = (term: Epoch): ServerId => asServerId(term.slice(term.indexOf('.') + 1))
