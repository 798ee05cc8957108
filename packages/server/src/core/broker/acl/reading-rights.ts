/**
 * Which subscribers may get a message of a stream. The ACLs at the message's index must allow it. A stream that is behind
 * (a backlog, a resumed session, a slow subscriber) needs the current ACLs as well. Without ACLs this costs nothing.
 */
import { anonymous, type ClientId, type LogIndex } from '@jwp/protocol'
import type { AccessRules } from './access-rules.js'
import type { Permissions } from './permissions.js'
import type { OwnRules } from './own-rules.js'
import type { Sessions } from '../sessions/sessions.js'
import type { Readers } from '../delivery/topic-readers.js'

export interface ReadingRightsNeeds {
  readonly permissions: Pick<Permissions, 'at' | 'mayForbidReading' | 'now'>
  readonly ownRules: Pick<OwnRules, 'exist'>
  readonly sessions: Pick<Sessions, 'get'>
}

export class ReadingRights {
  readonly #needs: ReadingRightsNeeds
  /** Of the stream that is read, by topic: readers and rules stay the same from one run to the next. */
  readonly #found = new Map<string, 'all' | readonly Readers[]>()
  #rules: AccessRules | undefined
  #isBehind = false

  constructor(needs: ReadingRightsNeeds) {
    this.#needs = needs
  }

  /** Another stream is read now, or its readers are other ones. */
  begin(isBehind: boolean): void {
    this.#isBehind = isBehind
    this.#rules = undefined
  }

  /** @param takers of all clients of the stream, those who have asked for this topic */
  among(
    takers: 'all' | readonly Readers[],
    topic: string | undefined,
    index: LogIndex,
    clients: Readers,
  ): 'all' | readonly Readers[] {
    const { permissions, ownRules } = this.#needs
    if (takers.length === 0 || !(permissions.mayForbidReading || ownRules.exist)) return takers
    const rules = permissions.at(index)
    const current = this.#isBehind ? permissions.now : rules
    if (!(rules.restricts('subscribe') || current.restricts('subscribe') || ownRules.exist)) return takers
    if (rules !== this.#rules) this.#found.clear()
    this.#rules = rules
    const key = topic ?? ''
    let found = this.#found.get(key)
    if (found === undefined)
      this.#found.set(key, (found = this.#judge(takers, topic, [rules, current], clients)))
    return found
  }

  #judge(
    takers: 'all' | readonly Readers[],
    topic: string | undefined,
    ruleSets: readonly AccessRules[],
    clients: Readers,
  ): 'all' | readonly Readers[] {
    const allowed = new Set<ClientId>()
    for (const readers of takers === 'all' ? [clients] : takers) {
      const [few, many] = readers.size < clients.size ? [readers, clients] : [clients, readers]
      for (const client of few)
        if (many.has(client) && ruleSets.every((rules) => this.#mayRead(client, topic, rules)))
          allowed.add(client)
    }
    if (allowed.size === clients.size) return 'all'
    return allowed.size === 0 ? [] : [allowed]
  }

  #mayRead(client: ClientId, topic: string | undefined, rules: AccessRules): boolean {
    const member = this.#needs.sessions.get(client)?.member
    return rules.with(member?.rules).allows(member?.username ?? anonymous, 'subscribe', topic)
  }
}
