/** Queries for `jwp users`: local sessions, and a user's state in the log. */
import {
  anonymous,
  isDevice,
  openEnd,
  recipientOf,
  serverNameOf,
  userOfRecipient,
  type ClientId,
  type LogIndex,
  type PresenceRow,
  type ServerId,
  type Timestamp,
} from '@jwp/protocol'
import { hasOutsideUsers, outsideAccount, outsideUser, type AccountOwner } from '../accounts/outside-user.js'
import { backlogAfter, countBacklog, withDurable } from '../durable/backlog.js'
import type { DeliveryParts } from '../delivery/parts.js'

export interface UserSession {
  readonly client: ClientId
  readonly username: string
  readonly device: string | undefined
  /** Connection time, in Unix milliseconds. */
  readonly sinceMs: number
  /** Upper bound on undelivered messages: it counts all topics. */
  readonly behind: number
}

/** The user, or one of its devices. */
export interface KnownRecipient {
  readonly device: string | undefined
  /** Names of the servers that it is connected to. */
  readonly servers: readonly string[]
  /** Upper bound on pending messages. */
  readonly owed: number
  readonly awaySince: Timestamp | undefined
}

export interface KnownUser {
  readonly username: string
  /** The ban's reason, possibly empty. Undefined: not banned. */
  readonly banned: string | undefined
  readonly recipients: readonly KnownRecipient[]
}

export class Users {
  constructor(private readonly needs: DeliveryParts) {}

  *here(): Generator<UserSession> {
    const { sessions, streams } = this.needs
    for (const { id, member, openedMs, capabilities, holds } of sessions.all()) {
      if (member === undefined || member.username === anonymous || !(capabilities.receivesMessages || holds))
        continue
      const { username, device = holds?.clientId } = member
      const behind = this.#countAfter(streams.writtenUpTo(id))
      yield { client: id, username, device, sinceMs: openedMs, behind }
    }
  }

  names(): Iterable<string> {
    const { options, directory, amendments, presence } = this.needs
    const names = new Set(directory.names())
    for (const { username, account } of amendments.rows())
      if (account === outsideAccount && this.#externalUser(username) !== undefined) names.add(username)
    if (hasOutsideUsers(options))
      for (const [recipient] of presence.rows()) names.add(userOfRecipient(recipient))
    return names
  }

  find(username: string): KnownUser | undefined {
    const { directory, presence } = this.needs
    const user = directory.find(username) ?? this.#externalUser(username)
    if (user === undefined) return undefined
    return {
      username,
      banned: user.ban === undefined ? undefined : (user.ban.why ?? ''),
      recipients: presence.recipientsOf(username).flatMap((recipient) => {
        const row = presence.row(recipient)
        return row === undefined ? [] : [this.#known(username, recipient, row)]
      }),
    }
  }

  /** A name without an account is known if it is banned, or an external user has logged in with it. */
  #externalUser(username: string): AccountOwner | undefined {
    const { options, amendments, presence } = this.needs
    const user = outsideUser(username, amendments)
    const wasHere =
      hasOutsideUsers(options) &&
      presence.recipientsOf(username).some((each) => presence.row(each) !== undefined)
    return wasHere || user.ban !== undefined ? user : undefined
  }

  #known(username: string, recipient: string, row: PresenceRow): KnownRecipient {
    return {
      device: isDevice(recipient) ? recipient.slice(recipientOf(username, '-').length - 1) : undefined,
      servers: row.connections.map(([home]) => serverNameOf(home as string as ServerId)),
      owed: this.#pendingCount(recipient, row),
      awaySince: row.awaySince,
    }
  }

  /** The size of the backlog for a login now. */
  #pendingCount(recipient: string, row: PresenceRow): number {
    const { commit, presence, options } = this.needs
    const from = presence.deliveredTo(recipient)
    const now = commit.applied
    const isConnected = row.windows.at(-1)?.[1] === openEnd
    const backlog = backlogAfter(row, from, now, isConnected ? 'missed' : options.limits.offline)
    return countBacklog(withDurable(backlog, row.durable, from, now, row.held), now, (after, upTo) =>
      this.#countBetween(after, upTo),
    )
  }

  #countAfter(index: LogIndex): number {
    return this.#countBetween(index, this.needs.commit.applied)
  }

  /** Expired messages do not count. */
  #countBetween(after: LogIndex, upTo: LogIndex): number {
    const { log } = this.needs
    const from = Math.max(after, log.base)
    return from < upTo ? log.activitiesBetween(from, upTo) : 0
  }
}
