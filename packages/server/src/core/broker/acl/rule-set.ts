/** Rules with one principal, action and verdict, indexed so that a search visits only those that can match. */
import { TopicTree } from '../common/topic-tree.js'
import { filtersOf, mayOverlap, outgrowsPatterns, type Rule, type Subject } from './rule.js'

export interface VersionedRule extends Rule {
  readonly from: number
  /** The first version in which the rule no longer applies. */
  until: number
}

export const holds = ({ from, until }: VersionedRule, version: number): boolean =>
  from <= version && version < until

/** Counts the rules and tree nodes that checks have visited. */
export interface Visits {
  count: number
}

export interface Search {
  readonly subject: Subject
  readonly version: number
  /** A filter or topic. */
  readonly name: string
  /** Whether `accepts` is true only of filters that cover `name`. Otherwise they need only overlap it. */
  readonly isForCover: boolean
  /** Tests a rule's filter, with its placeholders filled in. */
  readonly accepts: (filter: string) => boolean
  readonly visits: Visits
}

/** A list of this length is searched faster than a tree. */
const fewRules = 8
/** A search that visits more nodes is remembered. */
const longSearch = 64
const maxRemembered = 256
/** Trying a rule costs about as much as passing this many nodes. */
const visitsPerRule = 2
const visitsPerPlaceholderRule = 10

export class RuleSet {
  readonly #rules: VersionedRule[] = []
  readonly #withPlaceholders: VersionedRule[] = []
  /** The rules by pattern. Built on demand. */
  #index:
    { readonly tree: TopicTree<VersionedRule[]>; readonly lists: Map<string, VersionedRule[]> } | undefined
  /**
   * Where long searches have ended, by filter. An empty list means that no pattern overlaps it. A wildcard passes all
   * branches at its level, and a fleet's clients tend to have the same filters.
   */
  #ends: Map<string, readonly VersionedRule[]> | undefined

  /** @param isIndexed false for the rules of a login, which are few, and would cost a tree per connection */
  constructor(private readonly isIndexed = true) {}

  add(rule: VersionedRule): void {
    this.#rules.push(rule)
    if (rule.levels !== undefined) this.#withPlaceholders.push(rule)
    this.#insert(rule)
    this.#ends = undefined
  }

  get isEmpty(): boolean {
    return this.#rules.length === 0
  }

  filtersFor(subject: Subject, version: number): string[] {
    return this.#rules.flatMap((rule) => (holds(rule, version) ? filtersOf(rule, subject) : []))
  }

  has(search: Search): boolean {
    if (!this.isIndexed || this.#rules.length <= fewRules) return isAmong(this.#rules, search)
    const { name, subject, isForCover } = search
    if (this.#rules[0]!.isDenying && outgrowsPatterns(subject) && isAmong(this.#withPlaceholders, search))
      return true
    if (!isForCover) return this.#hasOverlapping(search)
    // A filter that covers `name` also matches a topic with a level that no rule names in place of each wildcard.
    return this.#tree.matchedBy(name.replace(/[+#]/g, '\0')).some((rules) => isAmong(rules, search))
  }

  #hasOverlapping(search: Search): boolean {
    const { name, visits } = search
    const known = this.#ends?.get(name)
    if (known?.length === 0) return false
    if (known !== undefined && isAmong(known, search)) return true
    const before = visits.count
    let last: readonly VersionedRule[] = []
    const isFound = this.#tree.someOverlapping(name, (rules) => isAmong((last = rules), search), visits)
    if (visits.count - before > longSearch) {
      if (this.#ends === undefined || this.#ends.size >= maxRemembered) this.#ends = new Map()
      this.#ends.set(name, last)
    }
    return isFound
  }

  get #tree(): TopicTree<VersionedRule[]> {
    if (this.#index === undefined) {
      this.#index = { tree: new TopicTree(), lists: new Map() }
      for (const rule of this.#rules) this.#insert(rule)
    }
    return this.#index.tree
  }

  #insert(rule: VersionedRule): void {
    if (this.#index === undefined) return
    const { tree, lists } = this.#index
    if (lists.get(rule.pattern)?.push(rule) !== undefined) return
    const rules = [rule]
    lists.set(rule.pattern, rules)
    tree.set(rule.pattern, rules)
  }
}

function isAmong(
  rules: readonly VersionedRule[],
  { subject, version, name, accepts, visits }: Search,
): boolean {
  for (const rule of rules) {
    visits.count += rule.levels === undefined ? visitsPerRule : visitsPerPlaceholderRule
    if (holds(rule, version) && mayOverlap(rule, subject, name) && filtersOf(rule, subject).some(accepts))
      return true
  }
  return false
}
