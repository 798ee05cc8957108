/** Checks a message against the current ACLs and the size limit for retained messages. */
import type { ServerOptions } from '../../options.js'
import type { Permissions } from '../acl/permissions.js'
import type { Retained } from '../subscriptions/retained.js'
import type { StoredMessage } from '../message-codec.js'
import type { Member } from '../sessions/client-state.js'
import { RefusedMessage } from '../invalid-command.js'

export interface MessageChecksNeeds {
  readonly permissions: Pick<Permissions, 'now'>
  readonly retained: Pick<Retained, 'bytes' | 'bytesWith'>
  readonly options: Pick<ServerOptions, 'limits'>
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

  /** @throws RefusedMessage */
  mustBeAllowed(member: Member, { topic, retain, body }: StoredMessage): void {
    if (!this.#needs.permissions.now.allows(member, 'publish', topic)) {
      const what = topic === undefined ? 'what has no topic' : `to ${JSON.stringify(topic)}`
      throw new RefusedMessage(
        `the activity was not published: ${member.username} may not publish ${what}`,
        'forbidden',
      )
    }
    if (retain === 'keep') this.#mustFit(topic!, body)
  }

  /**
   * Messages in flight are not counted, so the limit may be exceeded.
   * @throws RefusedMessage
   */
  #mustFit(topic: string, body: Uint8Array): void {
    const { retained, options } = this.#needs
    const { retainedBytes } = options.limits
    const bytes = retained.bytesWith(topic, body.length)
    if (bytes <= retainedBytes || bytes <= retained.bytes) return
    throw new RefusedMessage(
      `the activity was not published: retained messages would take ${bytes} bytes, over the limit of ${retainedBytes} (--retained-bytes); clear other topics by retaining an empty message`,
      'no-room',
    )
  }
}
