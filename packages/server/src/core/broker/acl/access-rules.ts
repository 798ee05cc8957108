/** Evaluates the ACLs in effect at one log index. Deny rules win. */
import {
  anonymous,
  broadcastFilter,
  eventsTopic,
  filterCovers,
  filterMatches,
  filtersOverlap,
  isDeadLetterTopic,
  originOfDeadLetter,
  verdictOf,
  type AccessKey,
  type AccessKind,
  type AccessRow,
  type SessionRule,
} from '@jwp/protocol'

/** Size of the decision cache. */
const maxCached = 65_536
/** The same for a session with its own rules. */
const maxCachedPerSession = 256

interface Rule {
  readonly filter: string
  readonly isDenying: boolean
}

export class AccessRules {
  readonly #isOpen: boolean
  /** By access kind and subject. */
  readonly #rules = new Map<string, Rule[]>()
  readonly #restricted = new Set<AccessKind>()
  readonly #answers = new Map<string, boolean>()
  /** The cluster's rules, if this instance belongs to a session. */
  #shared: AccessRules | undefined
  readonly #ofSessions = new WeakMap<readonly SessionRule[], AccessRules>()
  /** Some rule allows subscribing to `$sys/events`. */
  readonly opensEvents: boolean

  /** @param isOpen allow when no rule matches */
  constructor(rows: Iterable<AccessRow>, isOpen: boolean) {
    this.#isOpen = isOpen
    let opensEvents = false
    for (const row of rows) {
      const verdict = verdictOf(row)
      if (verdict === 'default') continue
      this.#add(row, verdict)
      if (verdict === 'allow' && row.may === 'subscribe' && filterMatches(row.filter, eventsTopic))
        opensEvents = true
    }
    this.opensEvents = opensEvents
    // It stays forbidden to all other users.
    if (opensEvents) this.#restricted.add('subscribe')
  }

  /** These rules combined with a session's own, which apply to its user. */
  with(own: readonly SessionRule[] | undefined): AccessRules {
    if (own === undefined || own.length === 0) return this
    let rules = this.#ofSessions.get(own)
    if (rules !== undefined) return rules
    rules = new AccessRules([], this.#isOpen)
    rules.#shared = this
    for (const rule of own) rules.#add({ who: 'everyone', ...rule }, rule.verdict)
    this.#ofSessions.set(own, rules)
    return rules
  }

  /** Whether any access of this kind may be denied. */
  restricts(may: AccessKind): boolean {
    return !this.#isOpen || this.#restricted.has(may) || this.#shared?.restricts(may) === true
  }

  /** @param topic undefined for a broadcast */
  allows(username: string, may: AccessKind, topic: string | undefined): boolean {
    if (!this.restricts(may)) return topic !== eventsTopic
    // Reading a dead letter also needs permission for its original topic.
    const origin = topic !== undefined && isDeadLetterTopic(topic) ? originOfDeadLetter(topic) : undefined
    if (origin && !this.allows(username, may, origin)) return false
    const key = `${may} ${topic ?? ''} ${username}`
    let answer = this.#answers.get(key)
    if (answer !== undefined) return answer
    const about = this.#rulesFor(username, may).filter(({ filter }) =>
      topic === undefined ? filter === broadcastFilter : filterMatches(filter, topic),
    )
    // If that topic was too long to keep, only a rule can allow it.
    const isOpen = origin !== '' && this.#isOpenFor(topic)
    answer = !about.some(({ isDenying }) => isDenying) && (isOpen || about.length > 0)
    if (this.#answers.size >= (this.#shared === undefined ? maxCached : maxCachedPerSession))
      this.#answers.clear()
    this.#answers.set(key, answer)
    return answer
  }

  /** Whether every topic that matches this filter is denied. */
  shuts(username: string, filter: string): boolean {
    if (!this.restricts('subscribe')) return filter === eventsTopic
    const rules = this.#rulesFor(username, 'subscribe').filter((rule) => rule.filter !== broadcastFilter)
    return (
      rules.some((rule) => rule.isDenying && filterCovers(rule.filter, filter)) ||
      (!this.#isOpenFor(filter) &&
        !rules.some((rule) => !rule.isDenying && filtersOverlap(rule.filter, filter)))
    )
  }

  #add({ may, who, filter }: AccessKey, verdict: SessionRule['verdict']): void {
    const rule: Rule = { filter, isDenying: verdict === 'deny' }
    const key = `${may} ${who}`
    const others = this.#rules.get(key)
    if (others === undefined) this.#rules.set(key, [rule])
    else others.push(rule)
    if (rule.isDenying) this.#restricted.add(may)
  }

  /** The default when no rule matches. */
  #isOpenFor(name: string | undefined): boolean {
    return this.#isOpen && name !== eventsTopic
  }

  #rulesFor(username: string, may: AccessKind): readonly Rule[] {
    const who = username === anonymous ? anonymous : `user:${username}`
    return [
      ...(this.#shared === undefined ? [] : this.#shared.#rulesFor(username, may)),
      ...(this.#rules.get(`${may} ${who}`) ?? []),
      ...(this.#rules.get(`${may} everyone`) ?? []),
    ]
  }
}
