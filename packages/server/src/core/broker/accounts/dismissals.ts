/**
 * Ends sessions whose user was banned, deleted or kicked, changed password, or lost a name conflict. All servers do so
 * at the same log index.
 */
import {
  refusal,
  type AccountBody,
  type ClientId,
  type LogEntry,
  type LogIndex,
  type Refusal,
} from '@jwp/protocol'
import type { ClientState, Member } from '../sessions/client-state.js'
import type { Sessions } from '../sessions/sessions.js'
import type { Outbox } from '../../outbox.js'
import type { PresenceTracker } from '../presence/presence-tracker.js'
import type { Amendments } from './amendments.js'
import type { LogProjection } from '../../replication/log/log-projection.js'
import type { Self } from '../../self.js'
import type { MemberRights } from './member-rights.js'

export interface DismissalsNeeds {
  readonly self: Pick<Self, 'publisher'>
  readonly amendments: Pick<Amendments, 'saidAt'>
  readonly memberRights: Pick<MemberRights, 'whyNot'>
  readonly sessions: Pick<Sessions, 'all' | 'close' | 'get'>
  readonly tracker: Pick<PresenceTracker, 'clientAt'>
  readonly outbox: Pick<Outbox, 'sendToClient'>
}

export class Dismissals implements LogProjection {
  readonly #needs: DismissalsNeeds
  /**
   * Clients connected at the last truncation or snapshot, by user name. The new log may give the name to another
   * account.
   */
  readonly #beforeTruncation = new Map<string, ClientId[]>()

  constructor(needs: DismissalsNeeds) {
    this.#needs = needs
  }

  /** Rechecks the sessions of this user. */
  changed(username: string): void {
    this.#dismiss((member) => member.username === username)
  }

  /** The name has been registered. */
  taken(username: string): void {
    const clients = this.#beforeTruncation.get(username)?.flatMap((id) => this.#needs.sessions.get(id) ?? [])
    this.#beforeTruncation.delete(username)
    this.#dismiss((member) => member.username === username, clients ?? [])
  }

  apply({ kind }: Pick<LogEntry, 'kind'>, index: LogIndex): void {
    const said = kind === 'account' ? this.#needs.amendments.saidAt(index) : undefined
    if (said === undefined) return
    if (said.does === 'kick') this.#kick(said)
    else this.changed(said.username)
  }

  truncateTo(): void {
    // Users dismissed by truncated entries may log in again.
    this.#recordClients()
  }

  endRestart(): void {
    this.#dismiss(() => true)
    this.#recordClients()
  }

  #recordClients(): void {
    this.#beforeTruncation.clear()
    for (const client of this.#needs.sessions.all())
      for (const member of [client.member, client.registered]) {
        if (member?.account === undefined) continue
        const ids = this.#beforeTruncation.get(member.username) ?? []
        if (ids.at(-1) !== client.id) ids.push(client.id)
        this.#beforeTruncation.set(member.username, ids)
      }
  }

  #dismiss(matches: (member: Member) => boolean, clients = [...this.#needs.sessions.all()]): void {
    const { memberRights } = this.#needs
    for (const client of clients)
      // An anonymous client may have registered a name since its login.
      for (const member of [client.member, client.registered]) {
        const whyNot = member && matches(member) ? memberRights.whyNot(member) : undefined
        if (whyNot === undefined || this.#hasNewSecret(client)) continue
        this.#end(client, whyNot)
        break
      }
  }

  /** If this client requested the password change that is now in effect, switches it to the new password. */
  #hasNewSecret(client: ClientState): boolean {
    const { member, renewed } = client
    if (member === undefined || renewed === undefined) return false
    if (this.#needs.memberRights.whyNot(renewed) !== undefined) return false
    client.member = renewed
    client.renewed = undefined
    return true
  }

  #kick({ username, connections, why }: Extract<AccountBody, { does: 'kick' }>): void {
    const { self, sessions, tracker } = this.#needs
    const reason = why === undefined ? '' : `: ${why}`
    for (const [home, number] of connections) {
      if (home !== self.publisher) continue
      const id = tracker.clientAt(number)
      const client =
        id === undefined ? [...sessions.all()].find(({ holds }) => holds?.stamp === number) : sessions.get(id)
      if (client?.member?.username === username)
        this.#end(client, refusal('kicked', `an operator has ended this session of ${username}${reason}`))
    }
  }

  #end(client: ClientState, reason: Refusal): void {
    const command = reason.code === 'name-taken' ? 'REGISTER_FAILED' : 'LOGIN_FAILED'
    this.#needs.outbox.sendToClient(client.id, { command, ...reason })
    this.#needs.sessions.close(client)
  }
}
