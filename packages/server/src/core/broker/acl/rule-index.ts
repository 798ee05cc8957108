/** The cluster's rules for one action, by subject and by filter. A lookup does not grow with the number of subjects. */
import { anonymous } from '@jwp/protocol'
import { TopicTree } from '../common/topic-tree.js'
import type { Rule } from './rule.js'

const none: readonly Rule[] = []

class BySubject {
  /** By `everyone`, `anonymous` and `users`. */
  readonly ofClasses = new Map<string, Rule[]>()
  readonly ofUsers = new Map<string, Rule[]>()

  add(who: string, rule: Rule): void {
    const [map, key] = who.startsWith('user:')
      ? [this.ofUsers, who.slice('user:'.length)]
      : [this.ofClasses, who]
    if (map.get(key)?.push(rule) === undefined) map.set(key, [rule])
  }

  /** Appends the rules that apply to this user. */
  collect(username: string, rules: Rule[]): Rule[] {
    const isNamed = username !== anonymous
    for (const rule of this.ofClasses.get('everyone') ?? none) rules.push(rule)
    for (const rule of this.ofClasses.get(isNamed ? 'users' : anonymous) ?? none) rules.push(rule)
    if (isNamed) for (const rule of this.ofUsers.get(username) ?? none) rules.push(rule)
    return rules
  }
}

export class RuleIndex {
  readonly #all = new BySubject()
  readonly #withPlaceholders = new BySubject()
  readonly #byFilter = new Map<string, BySubject>()
  #tree: TopicTree<BySubject> | undefined
  /** The only cache: a topic is usually looked up for many subscribers, or many messages, in a row. */
  #last: { readonly topic: string; readonly matches: readonly BySubject[] } | undefined

  /** Call before the first lookup. */
  add(who: string, rule: Rule): void {
    this.#all.add(who, rule)
    if (rule.levels !== undefined) return this.#withPlaceholders.add(who, rule)
    if (!this.#byFilter.has(rule.filter)) this.#byFilter.set(rule.filter, new BySubject())
    this.#byFilter.get(rule.filter)!.add(who, rule)
  }

  of(username: string): Rule[] {
    return this.#all.collect(username, [])
  }

  withPlaceholders(username: string): Rule[] {
    return this.#withPlaceholders.collect(username, [])
  }

  /** The user's rules without placeholders that match the topic. */
  matching(username: string, topic: string): Rule[] {
    const rules: Rule[] = []
    for (const match of this.#matchesOf(topic)) match.collect(username, rules)
    return rules
  }

  /** The users whose own rules match the topic; undefined: a rule without placeholders allows it to a whole class. */
  usersOf(topic: string): string[] | undefined {
    const matches = this.#matchesOf(topic)
    for (const { ofClasses } of matches)
      for (const rules of ofClasses.values()) if (rules.some(({ isDenying }) => !isDenying)) return undefined
    return matches.flatMap(({ ofUsers }) => [...ofUsers.keys()])
  }

  #matchesOf(topic: string): readonly BySubject[] {
    if (this.#byFilter.size === 0) return []
    if (this.#tree === undefined) {
      this.#tree = new TopicTree()
      for (const [filter, rules] of this.#byFilter) this.#tree.set(filter, rules)
    }
    if (this.#last?.topic !== topic) this.#last = { topic, matches: [...this.#tree.matchedBy(topic)] }
    return this.#last.matches
  }
}
