/**
 * The cluster's rules for one action, by subject and by filter. A lookup does not grow with the number of subjects. Each
 * rule holds for a range of versions, so a change copies nothing, and readers of earlier versions do not see it.
 */
import { anonymous } from '@jwp/protocol'
import { TopicTree } from '../common/topic-tree.js'
import type { Rule } from './rule.js'

export interface VersionedRule extends Rule {
  readonly from: number
  /** The first version in which the rule no longer applies. */
  until: number
}

const none: readonly VersionedRule[] = []
const holds = ({ from, until }: VersionedRule, version: number): boolean => from <= version && version < until
const anyAllows = (rules: readonly VersionedRule[], version: number): boolean =>
  rules.some((rule) => !rule.isDenying && holds(rule, version))

function append(rules: Rule[], some: readonly VersionedRule[] | undefined, version: number): void {
  for (const rule of some ?? none) if (holds(rule, version)) rules.push(rule)
}

class BySubject {
  /** The rules for the user classes `everyone`, `anonymous` and `users`. */
  readonly ofClasses = new Map<string, VersionedRule[]>()
  readonly ofUsers = new Map<string, VersionedRule[]>()

  add(who: string, rule: VersionedRule): void {
    const [map, key] = who.startsWith('user:')
      ? [this.ofUsers, who.slice('user:'.length)]
      : [this.ofClasses, who]
    if (map.get(key)?.push(rule) === undefined) map.set(key, [rule])
  }

  /** Appends the rules that apply to this user. */
  collect(username: string, version: number, rules: Rule[]): Rule[] {
    const isNamed = username !== anonymous
    append(rules, this.ofClasses.get('everyone'), version)
    append(rules, this.ofClasses.get(isNamed ? 'users' : anonymous), version)
    if (isNamed) append(rules, this.ofUsers.get(username), version)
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

  add(who: string, rule: VersionedRule): void {
    const { filter } = rule
    this.#all.add(who, rule)
    if (rule.levels !== undefined) return this.#withPlaceholders.add(who, rule)
    const rules = this.#byFilter.get(filter) ?? new BySubject()
    rules.add(who, rule)
    this.#byFilter.set(filter, rules)
    this.#tree?.set(filter, rules)
    this.#last = undefined
  }

  of(username: string, version: number): Rule[] {
    return this.#all.collect(username, version, [])
  }

  withPlaceholders(username: string, version: number): Rule[] {
    return this.#withPlaceholders.collect(username, version, [])
  }

  /** The user's rules without placeholders that match the topic. */
  matching(username: string, topic: string, version: number): Rule[] {
    const rules: Rule[] = []
    for (const match of this.#matchesOf(topic)) match.collect(username, version, rules)
    return rules
  }

  /** Whether any subject has an allow rule with exactly this filter. */
  allowsSome(filter: string, version: number): boolean {
    const { ofClasses, ofUsers } = this.#byFilter.get(filter) ?? {}
    for (const map of [ofClasses, ofUsers])
      for (const rules of map?.values() ?? []) if (anyAllows(rules, version)) return true
    return false
  }

  /**
   * The users whose own rules match the topic, in any version. Undefined if a rule without placeholders allows the
   * topic to a whole class of users.
   */
  usersOf(topic: string, version: number): string[] | undefined {
    const matches = this.#matchesOf(topic)
    for (const { ofClasses } of matches)
      for (const rules of ofClasses.values()) if (anyAllows(rules, version)) return undefined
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
