/** Makes this server the root of a new term. */
import { epoch, LogRun, noPublisher } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { Log } from '../log/log.js'
import type { RoleKeeper } from '../tree/role.js'
import type { Terms } from '../tree/terms.js'
import type { BecameRoot, TreeListeners } from '../tree/tree-listener.js'

export interface FoundingNeeds extends Pick<Shared, 'outbox' | 'self' | 'time'> {
  readonly log: Pick<Log, 'append' | 'lastEpoch' | 'lastEpochNumber' | 'lastTimestamp'>
  readonly role: Pick<RoleKeeper, 'found'>
  readonly terms: Pick<Terms, 'next' | 'saw'>
  readonly treeListeners: Pick<TreeListeners, 'becameRoot'>
}

export class Founding {
  constructor(private readonly needs: FoundingNeeds) {}

  /** Begins a new term as root. @param granted in strict mode, the term number that the clock has granted */
  found(how: BecameRoot, granted?: number): void {
    const { self, time, role, terms, log, treeListeners, outbox } = this.needs
    const number = granted ?? terms.next()
    terms.saw(number)
    const term = epoch(number, self.id)
    role.found(term, time.nowMs)
    // Begin the term with an empty marker entry. It conflicts with whatever other servers have at this index, which
    // makes them truncate their stale entries.
    const marker = { publisher: noPublisher, n: 0, kind: 'marker', body: new Uint8Array(0) } as const
    log.append(LogRun.of({ ...marker, epoch: term, timestamp: log.lastTimestamp + 1 }))
    treeListeners.becameRoot(how)
    outbox.report({ event: 'became-root', epochNumber: number })
  }

  /** Strict mode: continues the term in which this server stepped down. Its log still ends in that term. */
  resume(): void {
    const { time, role, log, treeListeners, outbox } = this.needs
    role.found(log.lastEpoch!, time.nowMs)
    treeListeners.becameRoot({ isCertainlyAlone: false })
    outbox.report({ event: 'became-root', epochNumber: log.lastEpochNumber })
  }
}
