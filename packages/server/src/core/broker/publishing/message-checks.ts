/** Checks a message against the current ACLs and the quotas for retained messages. */
import type { Permissions } from '../acl/permissions.js'
import { whyNotRetained, type RetainedRoomNeeds } from '../quotas/retained-room.js'
import type { StoredMessage } from '../message-codec.js'
import type { Member } from '../sessions/client-state.js'
import { RefusedMessage } from '../invalid-command.js'

export interface MessageChecksNeeds extends RetainedRoomNeeds {
  readonly permissions: Pick<Permissions, 'now'>
}

export class MessageChecks {
  readonly #needs: MessageChecksNeeds

  constructor(needs: MessageChecksNeeds) {
    this.#needs = needs
  }

  /** Whether this user's messages need individual ACL checks. */
  areNeededFor({ rules }: Member): boolean {
    return this.#needs.permissions.now.restricts('publish', rules)
  }

  /**
   * @param use `check`: it is not published now, as a will
   * @throws RefusedMessage
   */
  mustBeAllowed(member: Member, message: StoredMessage, use: 'check' | 'take' = 'take'): void {
    const { topic, retain } = message
    if (!this.#needs.permissions.now.allows(member, 'publish', topic)) {
      const what = topic === undefined ? 'what has no topic' : `to ${JSON.stringify(topic)}`
      throw new RefusedMessage(
        `the activity was not published: ${member.username} may not publish ${what}`,
        'forbidden',
      )
    }
    const whyNot = retain === 'keep' ? whyNotRetained(this.#needs, member.username, message, use) : undefined
    if (whyNot !== undefined) throw new RefusedMessage(`the activity was not published: ${whyNot}`, 'no-room')
  }
}
