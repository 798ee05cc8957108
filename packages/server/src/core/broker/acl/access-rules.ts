/** The rules that hold at one place of the log, as questions are asked of them. Denying ones win. */
import {
  anonymous,
  broadcastFilter,
  eventsTopic,
  filterCovers,
  filterMatches,
  filtersOverlap,
  verdictOf,
  type AccessKey,
  type AccessKind,
  type AccessRow,
  type SessionRule,
} from '@jwp/protocol'

/** Answers that are remembered, of each kind. */
const maxRemembered = 65_536
/** The same for one session with rules of its own. */
const maxOfSession = 256

interface Rule {
  readonly filter: string
  readonly isDenying: boolean
}

export class AccessRules {
  readonly #isOpen: boolean
  /** By kind and who. */
  readonly #rules = new Map<string, Rule[]>()
  readonly #restricted = new Set<AccessKind>()
  readonly #answers = new Map<string, boolean>()
  /** Those of the network, if these are of one session. */
  #shared: AccessRules | undefined
  readonly #ofSessions = new WeakMap<readonly SessionRule[], AccessRules>()
  /** Somebody may read what happens to the servers. */
  readonly opensEvents: boolean

  /** @param isOpen what no rule is about is allowed */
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
    // All others may not.
    if (opensEvents) this.#restricted.add('subscribe')
  }

  /** As they are for a session with rules of its own: these count as if they were about its user. */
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

  /** Something may be forbidden to somebody. */
  restricts(may: AccessKind): boolean {
    return !this.#isOpen || this.#restricted.has(may) || this.#shared?.restricts(may) === true
  }

  /** @param topic undefined: what is for everybody */
  allows(username: string, may: AccessKind, topic: string | undefined): boolean {
    if (!this.restricts(may)) return topic !== eventsTopic
    const key = `${may} ${topic ?? ''} ${username}`
    let answer = this.#answers.get(key)
    if (answer !== undefined) return answer
    const about = this.#about(username, may).filter(({ filter }) =>
      topic === undefined ? filter === broadcastFilter : filterMatches(filter, topic),
    )
    answer = !about.some(({ isDenying }) => isDenying) && (this.#isOpenFor(topic) || about.length > 0)
    if (this.#answers.size >= (this.#shared === undefined ? maxRemembered : maxOfSession))
      this.#answers.clear()
    this.#answers.set(key, answer)
    return answer
  }

  /** Nothing that matches this filter may be read. */
  shuts(username: string, filter: string): boolean {
    if (!this.restricts('subscribe')) return filter === eventsTopic
    const rules = this.#about(username, 'subscribe').filter((rule) => rule.filter !== broadcastFilter)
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

  /** Without a rule about it. */
  #isOpenFor(name: string | undefined): boolean {
    return this.#isOpen && name !== eventsTopic
  }

  #about(username: string, may: AccessKind): readonly Rule[] {
    const who = username === anonymous ? anonymous : `user:${username}`
    return [
      ...(this.#shared === undefined ? [] : this.#shared.#about(username, may)),
      ...(this.#rules.get(`${may} ${who}`) ?? []),
      ...(this.#rules.get(`${may} everyone`) ?? []),
    ]
  }
}
