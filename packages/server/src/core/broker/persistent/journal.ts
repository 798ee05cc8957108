/** Logs the operations of all local clients on one table as one entry per turn, and tells when they are committed. */
import {
  maxPositionTerms,
  type EntryKind,
  type LogIndex,
  type LogPosition,
  type Platform,
} from '@jwp/protocol'
import type { Log } from '../../replication/log/log.js'
import type { OwnEntries } from '../../replication/log/own-entries.js'
import type { Self } from '../../self.js'
import type { TurnChanges } from '../../turn-changes.js'
import type { Sessions } from '../sessions/sessions.js'

export interface JournalNeeds {
  readonly self: Pick<Self, 'publisher'>
  readonly platform: Pick<Platform, 'encodeUtf8'>
  readonly news: Pick<TurnChanges, 'note'>
  readonly log: Pick<Log, 'lineageUpTo'>
  readonly ownEntries: Pick<OwnEntries, 'publish'>
  readonly sessions: Pick<Sessions, 'appliedNumber'>
}

/** The number of one of this server's entries; Infinity until it is published. */
export interface Ticket {
  readonly n: number
}

export const noWait: Ticket = { n: 0 }

const maxEntryLength = 262_144

export class Journal<Operation extends object> {
  readonly #needs: JournalNeeds
  readonly #kind: EntryKind
  #operations: (() => Operation | undefined)[] = []
  #ticket = { n: Infinity }

  constructor(needs: JournalNeeds, kind: EntryKind) {
    this.#kind = kind
    this.#needs = needs
  }

  get hasPending(): boolean {
    return this.#operations.length > 0
  }

  /** Tickets up to this number are committed. */
  get committed(): number {
    return this.#needs.sessions.appliedNumber(this.#needs.self.publisher)
  }

  positionAt(index: LogIndex): LogPosition {
    return this.#needs.log.lineageUpTo(index).slice(-maxPositionTerms)
  }

  /** @param operation a function is called when the entry is written */
  add(operation: Operation | (() => Operation | undefined)): Ticket {
    this.#operations.push(typeof operation === 'function' ? operation : () => operation)
    return this.#ticket
  }

  /** Call before the turn's entries are ordered or forwarded. */
  flush(): void {
    if (!this.hasPending) return
    const { ownEntries, platform, news } = this.#needs
    const [operations, ticket] = [this.#operations, this.#ticket]
    this.#operations = []
    this.#ticket = { n: Infinity }
    news.note()
    let body = ''
    const publish = (): void => {
      ticket.n = ownEntries.publish(this.#kind, platform.encodeUtf8(`[${body.slice(1)}]`))
      body = ''
    }
    for (const make of operations) {
      if (body.length > maxEntryLength) publish()
      const operation = make()
      if (operation !== undefined) body += `,${JSON.stringify(operation)}`
    }
    publish()
  }
}
