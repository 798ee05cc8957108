/**
 * Distinguishes a network partition from a crash, as far as possible: connections to a crashed server are refused,
 * whereas those to a partitioned server get no answer.
 */
import { sameEndpoint, type PublisherId } from '@jwp/protocol'
import type { CommonParts } from '../common/parts.js'

export class Isolation {
  constructor(private readonly needs: CommonParts) {}

  /**
   * A root without children cannot tell whether the cluster continues without it. For one will grace period, it
   * acknowledges nothing to persistent sessions. Their clients therefore keep their messages, and resend them in order
   * after reconnecting.
   */
  get holdsAcknowledgements(): boolean {
    const { aloneCheck, merging, options, time } = this.needs
    // Strict mode needs no such delay: a root commits alone only if the membership stored at the clock service allows
    // it.
    if (options.strict !== undefined) return false
    const untilMs = (aloneCheck.uncertainSinceMs ?? -Infinity) + options.timing.willGraceMs
    return untilMs > time.nowMs && merging.silent().length > 0
  }

  /**
   * Whether this server may be cut off, so that a message published here could reach the cluster only after its client
   * has resent it elsewhere.
   */
  get isSuspected(): boolean {
    const { role, strict } = this.needs
    return role.isOrphan || this.holdsAcknowledgements || (strict?.availability.service ?? 'on') !== 'on'
  }

  /** For the root: whether this server, which has left the tree, may still be running. */
  isSilent(server: PublisherId): boolean {
    const { merging, deadpool } = this.needs
    // The address of a configured parent or peer has no server name, so match it through the contact list.
    const own = deadpool.contacts.filter(({ name }) => server.startsWith(`${name}#`))
    return merging.silent().some((address) => own.some((contact) => sameEndpoint(contact, address)))
  }
}
