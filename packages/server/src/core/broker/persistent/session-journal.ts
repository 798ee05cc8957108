/** The journal of persistent sessions, which also publishes the messages that their projection judges. */
import type { OwnEntries } from '../../replication/log/own-entries.js'
import type { Permissions } from '../acl/permissions.js'
import type { MessageCodec, StoredMessage } from '../message-codec.js'
import { whyNotRetained, type RetainedRoomNeeds } from '../quotas/retained-room.js'
import { Journal, type JournalNeeds, type Ticket } from './journal.js'
import type { Operation, WillRow } from './rows.js'

export interface SessionJournalNeeds extends JournalNeeds, RetainedRoomNeeds {
  readonly codec: Pick<MessageCodec, 'userOf'>
  readonly ownEntries: Pick<OwnEntries, 'publish' | 'publishActivity'>
  readonly permissions: Pick<Permissions, 'now'>
}

/** Only its publication ends a will, so a denied one goes to the inbox of a session that cannot exist. */
const deniedWillsTopic = '$session/$denied-will'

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

  /** The retained store may have filled since the will was accepted. It is then delivered without being retained. */
  publishWill(will: WillRow): Ticket {
    const { topic, retain } = this.#isAllowed(will) ? will : { topic: deniedWillsTopic, retain: undefined }
    const { platform, codec } = this.#needs
    const message = { topic, retain, body: platform.encodeUtf8(will.body) }
    const fits =
      retain !== 'keep' ||
      whyNotRetained(this.#needs, codec.userOf(message.body), message, 'take') === undefined
    return this.publishJudged(fits ? message : { ...message, retain: undefined })
  }

  /** The ACLs may have changed since its CONNECT. */
  #isAllowed({ author, topic }: WillRow): boolean {
    if (author === undefined) return true
    const rules = author.hasOwnRule ? [{ may: 'publish', filter: topic, verdict: 'allow' } as const] : []
    return this.#needs.permissions.now.allows({ ...author, rules }, 'publish', topic)
  }
}
