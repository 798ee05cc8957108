/**
 * Ends the sessions of users who may not be there any more: their account was banned, deleted or has another secret, it
 * has lost its name, or an operator sends them away. Each server does so at the same place of the log.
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
  /** By name: who was here when the log was last cut or replaced. The log that follows may give the name to another. */
  readonly #fromBefore = new Map<string, ClientId[]>()

  constructor(needs: DismissalsNeeds) {
    this.#needs = needs
  }

  /** What is known of this name has changed. */
  changed(username: string): void {
    this.#dismiss((member) => member.username === username)
  }

  /** This name has got an owner. */
  taken(username: string): void {
    const clients = this.#fromBefore.get(username)?.flatMap((id) => this.#needs.sessions.get(id) ?? [])
    this.#fromBefore.delete(username)
    this.#dismiss((member) => member.username === username, clients ?? [])
  }

  apply({ kind }: Pick<LogEntry, 'kind'>, index: LogIndex): void {
    const said = kind === 'account' ? this.#needs.amendments.saidAt(index) : undefined
    if (said === undefined) return
    if (said.does === 'kick') this.#kick(said)
    else this.changed(said.username)
  }

  cutTo(): void {
    // Who was sent away by what is cut may come back.
    this.#noteWhoIsHere()
  }

  settle(): void {
    // Nothing is kept to undo entries.
  }

  restart(): void {
    // Who may stay is looked at when the new base is complete.
  }

  endRestart(): void {
    this.#dismiss(() => true)
    this.#noteWhoIsHere()
  }

  #noteWhoIsHere(): void {
    this.#fromBefore.clear()
    for (const client of this.#needs.sessions.all())
      for (const member of [client.member, client.registered]) {
        if (member?.account === undefined) continue
        const ids = this.#fromBefore.get(member.username) ?? []
        if (ids.at(-1) !== client.id) ids.push(client.id)
        this.#fromBefore.set(member.username, ids)
      }
  }

  #dismiss(isMeant: (member: Member) => boolean, clients = [...this.#needs.sessions.all()]): void {
    const { memberRights } = this.#needs
    for (const client of clients)
      // A client that is in as anonymous may have registered a name meanwhile.
      for (const member of [client.member, client.registered]) {
        const whyNot = member && isMeant(member) ? memberRights.whyNot(member) : undefined
        if (whyNot === undefined || this.#hasNewSecret(client)) continue
        this.#end(client, whyNot)
        break
      }
  }

  /** It was this client that has asked for another secret, and here that is. */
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
      const id = home === self.publisher ? tracker.clientAt(number) : undefined
      const client = id === undefined ? undefined : sessions.get(id)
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
