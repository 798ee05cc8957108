/** Which clients get presence. The current ACLs decide, and a client is told when that changes. */
import type { LogEntry } from '@jwp/protocol'
import type { LogProjection } from '../../replication/log/log-projection.js'
import type { Streams } from '../delivery/streams.js'
import type { Outbox } from '../../outbox.js'
import type { ClientState } from '../sessions/client-state.js'
import type { SessionListener } from '../sessions/session-listener.js'
import type { AccessRules } from './access-rules.js'
import type { Permissions } from './permissions.js'
import type { ReadingRights } from './reading-rights.js'

export interface PresenceRightsNeeds {
  readonly permissions: Pick<Permissions, 'now'>
  readonly readingRights: Pick<ReadingRights, 'onRenewal'>
  readonly streams: Pick<Streams, 'setPresence'>
  readonly outbox: Pick<Outbox, 'sendToClient'>
}

/** Replaces the list. `onlineMore` keeps libraries that do not know `presenceDenied` from taking it for complete. */
export const deniedList = { online: [], onlineMore: true, presenceDenied: true } as const

export class PresenceRights implements LogProjection, SessionListener {
  readonly #needs: PresenceRightsNeeds
  /** The clients that have asked for presence, and whether they get it. */
  readonly #isAllowed = new Map<ClientState, boolean>()
  #rules: AccessRules | undefined

  constructor(needs: PresenceRightsNeeds) {
    this.#needs = needs
    needs.readingRights.onRenewal((client) => this.#check(client))
  }

  /** Call at a login that asks for presence. @returns whether the client gets presence */
  begin(client: ClientState): boolean {
    const isAllowed = this.#needs.permissions.now.allowsPresence(client.member!)
    this.#isAllowed.set(client, isAllowed)
    return isAllowed
  }

  /** Must follow `Permissions` among the projections. */
  apply({ kind }: LogEntry): void {
    if (kind === 'access' || kind === 'rule') this.#checkAll()
  }

  truncateTo(): void {
    this.#checkAll()
  }

  restart(): void {
    this.#checkAll()
  }

  #checkAll(): void {
    if (this.#isAllowed.size === 0 || this.#rules === this.#needs.permissions.now) return
    this.#rules = this.#needs.permissions.now
    for (const client of this.#isAllowed.keys()) this.#check(client)
  }

  clientLeft(client: ClientState): void {
    this.#isAllowed.delete(client)
  }

  #check(client: ClientState): void {
    const { permissions, streams, outbox } = this.#needs
    const wasAllowed = this.#isAllowed.get(client)
    if (wasAllowed === undefined || wasAllowed === permissions.now.allowsPresence(client.member!)) return
    this.#isAllowed.set(client, !wasAllowed)
    streams.setPresence(client.id, !wasAllowed)
    if (wasAllowed) outbox.sendToClient(client.id, { command: 'ONLINE', ...deniedList })
  }
}
