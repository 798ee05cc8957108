/** The journal of persistent sessions, which also publishes the messages that their projection judges. */
import type { OwnEntries } from '../../replication/log/own-entries.js'
import type { StoredMessage } from '../message-codec.js'
import { Journal, type JournalNeeds, type Ticket } from './journal.js'
import type { Operation, WillRow } from './rows.js'

export interface SessionJournalNeeds extends JournalNeeds {
  readonly ownEntries: Pick<OwnEntries, 'publish' | 'publishActivity'>
}

export class SessionJournal extends Journal<Operation> {
  readonly #needs: SessionJournalNeeds

  constructor(needs: SessionJournalNeeds) {
    super(needs, 'session')
    this.#needs = needs
  }

  /** Publishes a message that the projection must judge, as the first of a run. */
  publishJudged(message: StoredMessage): Ticket {
    const { ownEntries, news } = this.#needs
    news.note()
    ownEntries.publish('barrier', new Uint8Array(0))
    return { n: ownEntries.publishActivity(message) }
  }

  publishWill({ topic, body, retain }: WillRow): Ticket {
    return this.publishJudged({ topic, retain, body: this.#needs.platform.encodeUtf8(body) })
  }
}
