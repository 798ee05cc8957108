/**
 * Decides which subscribers may receive a message. The ACLs that applied at the message's log index must allow it. If
 * delivery is behind (a backlog, a resumed session, a slow subscriber), the current ACLs must allow it too. Without
 * ACLs this costs nothing.
 */
import { anonymous, inboxKindOf, isOwnInbox, type ClientId, type LogIndex } from '@jwp/protocol'
import { isSystemTopic } from '@jwp/protocol/internal'
import type { AccessRules, ReadBounds } from './access-rules.js'
import type { Permissions } from './permissions.js'
import type { OwnRules } from './own-rules.js'
import { userOf } from './rule-index.js'
import type { Subject } from './rule.js'
import type { Directory } from '../accounts/directory.js'
import type { ClientState } from '../common/client-state.js'
import type { Sessions } from '../sessions/sessions.js'
import type { Readers } from '../sessions/topic-readers.js'

export interface ReadingRightsNeeds {
  readonly permissions: Pick<Permissions, 'forMessageAt' | 'mayForbidReading' | 'now' | 'spentUs'>
  readonly directory: Pick<Directory, 'heldSince'>
  readonly ownRules: Pick<OwnRules, 'exist' | 'listeners' | 'named' | 'withNameOrOwnRules'>
  readonly sessions: Pick<Sessions, 'get'>
}

/** Above this number of subscribers, candidates are looked up by name instead of being checked one by one. */
const fewSubscribers = 16

const notLoggedIn: Subject = { username: anonymous }

export class ReadingRights {
  /** Per-topic cache for the current stream, valid while its subscribers and rules are unchanged. */
  readonly #cache = new Map<string, 'all' | readonly Readers[]>()
  #rules: AccessRules | undefined
  #isBehind = false
  #revision = 0
  #revised: AccessRules | undefined

  constructor(private readonly needs: ReadingRightsNeeds) {
    this.onRenewal(() => this.#revision++)
  }

  /** A counter that increases whenever a client's current permissions may have changed. */
  get revision(): number {
    if (this.#revised !== this.needs.permissions.now) this.#revision++
    this.#revised = this.needs.permissions.now
    return this.#revision
  }

  /** @param listener called when a client's login is renewed, possibly with other rules */
  onRenewal(listener: (client: ClientState) => void): void {
    this.needs.ownRules.listeners.push(listener)
  }

  /** See `Permissions`. */
  get spentUs(): number {
    return this.needs.permissions.spentUs
  }

  /** A superset of the clients to which the rules for this principal apply. Undefined if any client may be one. */
  clientsOf(who: string): ReadonlySet<ClientId> | undefined {
    const username = userOf(who)
    return username === undefined ? undefined : this.needs.ownRules.named(username)
  }

  /** Call when the stream or its subscribers change. */
  begin(isBehind: boolean): void {
    this.#isBehind = isBehind
    this.#rules = undefined
  }

  /** @param subscribers the stream's clients that subscribe to this topic */
  among(
    subscribers: 'all' | readonly Readers[],
    topic: string | undefined,
    index: LogIndex,
    clients: Readers,
  ): 'all' | readonly Readers[] {
    const { permissions, ownRules } = this.needs
    const isChecked = ownRules.exist || isSystemTopic(topic)
    if (subscribers.length === 0 || !(permissions.mayForbidReading || isChecked)) return subscribers
    const rules = permissions.forMessageAt(index)
    const current = this.#isBehind ? permissions.now : rules
    if (!(rules.restricts('subscribe') || current.restricts('subscribe') || isChecked)) return subscribers
    if (rules !== this.#rules) this.#cache.clear()
    this.#rules = rules
    const key = topic ?? ''
    let found = this.#cache.get(key)
    if (found === undefined)
      this.#cache.set(
        key,
        (found = this.#filterAllowed(subscribers, topic, [...new Set([rules, current])], clients)),
      )
    return found
  }

  /**
   * Whether the client may read a past message. The current ACLs decide, whatever was allowed when it was published.
   */
  mayReadPast(client: ClientId, topic: string | undefined, index: LogIndex): boolean {
    const { permissions, sessions, directory } = this.needs
    const username = sessions.get(client)?.member?.username ?? anonymous
    const isToFormerOwner =
      topic !== undefined && inboxKindOf(topic) === 'user' && index <= directory.heldSince(username)
    return !isToFormerOwner && this.#mayRead(client, topic, permissions.now)
  }

  /** Whether the client may read a message of its backlog. Both the current ACLs and those at `index` must allow it. */
  mayReadBacklog(client: ClientId, topic: string | undefined, index: LogIndex): boolean {
    const { permissions } = this.needs
    return [permissions.now, permissions.forMessageAt(index)].every((rules) =>
      this.#mayRead(client, topic, rules),
    )
  }

  /** The client's allowed and denied filters under the current ACLs, which every past message must pass. */
  boundsOf(client: ClientId): ReadBounds {
    const { permissions, sessions } = this.needs
    return permissions.now.readBoundsOf(sessions.get(client)?.member ?? notLoggedIn)
  }

  /** False: the client may read nothing that this filter matches. Another client's inbox is always denied. */
  mayUseFilter({ member, session }: ClientState, filter: string): boolean {
    const subject = member ?? notLoggedIn
    return (
      isOwnInbox(filter, subject.username, session?.id) &&
      !this.needs.permissions.now.deniesWholeFilter(subject, filter)
    )
  }

  #filterAllowed(
    subscribers: 'all' | readonly Readers[],
    topic: string | undefined,
    ruleSets: readonly AccessRules[],
    clients: Readers,
  ): 'all' | readonly Readers[] {
    const allowed = new Set<ClientId>()
    for (const readers of subscribers === 'all' ? [clients] : subscribers) {
      const few = readers.size < clients.size ? readers : clients
      for (const candidates of this.#narrowed(few, topic, ruleSets[0]!))
        for (const client of candidates)
          if (
            readers.has(client) &&
            clients.has(client) &&
            ruleSets.every((rules) => this.#mayRead(client, topic, rules))
          )
            allowed.add(client)
    }
    if (allowed.size === clients.size) return 'all'
    // Reuse the original set, so that messages for the same subscribers are grouped without a merge.
    if (subscribers.length === 1 && allowed.size === (subscribers[0] as Readers).size) return subscribers
    return allowed.size === 0 ? [] : [allowed]
  }

  /**
   * Narrows the subscribers to those that the rules could allow. A fleet that subscribes to `dev/#` under a rule for
   * `dev/{user}/#` then costs one check per message.
   */
  #narrowed(subscribers: Readers, topic: string | undefined, rules: AccessRules): readonly Readers[] {
    const names =
      subscribers.size > fewSubscribers && topic !== undefined ? rules.readerNamesOf(topic) : undefined
    if (names === undefined) return [subscribers]
    const named = this.needs.ownRules.withNameOrOwnRules(names)
    return named.reduce((sum, { size }) => sum + size, 0) < subscribers.size ? named : [subscribers]
  }

  #mayRead(client: ClientId, topic: string | undefined, rules: AccessRules): boolean {
    return rules.allows(this.needs.sessions.get(client)?.member ?? notLoggedIn, 'subscribe', topic)
  }
}
