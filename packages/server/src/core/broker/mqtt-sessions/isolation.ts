/** Tells a partition from a crash, as far as that is possible: a dead server refuses connections, and others are silent. */
import { sameEndpoint, type PublisherId } from '@jwp/protocol'
import type { CommonParts } from '../common/parts.js'

export class Isolation {
  constructor(private readonly needs: CommonParts) {}

  /**
   * A root without children cannot tell whether the cluster goes on without it. For one will grace it acknowledges
   * nothing to persistent sessions. Their clients thus keep their messages, and resend them in order wherever they go.
   */
  get holdsAcknowledgements(): boolean {
    const { aloneCheck, merging, options, time } = this.needs
    // In strict mode it commits alone only if the record lets it.
    if (options.strict !== undefined) return false
    const untilMs = (aloneCheck.uncertainSinceMs ?? -Infinity) + options.timing.willGraceMs
    return untilMs > time.nowMs && merging.silent().length > 0
  }

  /** What is published here now may reach the cluster only after its client has resent it. */
  get isSuspected(): boolean {
    const { role, strict } = this.needs
    return role.isOrphan || this.holdsAcknowledgements || (strict?.availability.service ?? 'on') !== 'on'
  }

  /** For the root: whether this server, which has left the tree, may still be running. */
  isSilent(server: PublisherId): boolean {
    const { merging, deadpool } = this.needs
    // A configured parent or peer has no name, but its contact has.
    const own = deadpool.contacts.filter(({ name }) => server.startsWith(`${name}#`))
    return merging.silent().some((address) => own.some((contact) => sameEndpoint(contact, address)))
  }
}
