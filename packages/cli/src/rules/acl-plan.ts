/**
 * Orders the changes between two sets of ACL rules. The plan passes through a midpoint that allows only what both sets
 * allow. Each state before it allows no more than the old set, and each state after it no more than the new one.
 *
 * Holding old and new permissions together would not be safe, because some requests need two: reading a dead letter,
 * joining a group and directing a reply.
 */
import { anonymous, filterCovers, filterMatches } from '@jwp/protocol'
import { hasPlaceholders, ruleKey, type AclRule } from './acl-rule.js'
import { changesBetween, type Change, type RuleSet } from './changes.js'

type Rules = RuleSet<AclRule>

/** @returns the phase that restricts access, and the phase that extends it */
export function planAcl(current: Rules, desired: Rules): Change<AclRule>[][] {
  const midpoint = midpointOf(current, desired)
  return [changesBetween(current, midpoint), changesBetween(midpoint, desired)].map((phase) =>
    phase.sort((a, b) => orderOf(a) - orderOf(b)),
  )
}

/** An allow rule is added before the one that it replaces is removed. Otherwise removals come first, to free slots. */
function orderOf({ before, after }: Change<AclRule>): number {
  if (after === undefined) return before?.verdict === 'deny' ? 0 : 2
  return after.verdict === 'allow' ? 1 : 3
}

function midpointOf(current: Rules, desired: Rules): Rules {
  const midpoint = new Map<string, AclRule>()
  const keepShared = (rules: Rules, others: Rules): void => {
    const [allows, reserved] = [allowsIn(others), reservedIn(others)]
    // An allow rule that the other set implies stays, so that widening or narrowing it interrupts no client.
    const isImplied = (rule: AclRule): boolean =>
      (rule.may === 'group' && isFree(reservedBy(rule), reserved)) ||
      allows.some((each) => covers(each, rule))
    for (const [key, rule] of rules) {
      const twin = others.get(key)
      if (rule.verdict === 'deny' || (twin === undefined ? isImplied(rule) : twin.verdict === 'allow'))
        midpoint.set(key, rule)
    }
  }
  keepShared(current, desired)
  keepShared(desired, current)
  // A group name without an allow rule is free for all. A rule that matches no client keeps it reserved.
  const reserved = reservedIn(midpoint)
  for (const rule of [...allowsIn(current), ...allowsIn(desired)]) {
    if (rule.may !== 'group' || reserved.has(reservedBy(rule)) || reserved.has(anyName)) continue
    const reservation: AclRule = { ...rule, who: noClient, filter: reservedBy(rule) }
    midpoint.set(ruleKey(reservation), reservation)
  }
  return midpoint
}

/** A principal that matches no client, because `user:` rules apply only to named users. */
const noClient = `user:${anonymous}`
const anyName = '+'

const allowsIn = (rules: Rules): AclRule[] => [...rules.values()].filter(({ verdict }) => verdict === 'allow')

const reservedBy = (rule: AclRule): string =>
  rule.filter === '#' || hasPlaceholders(rule) ? anyName : rule.filter

const reservedIn = (rules: Rules): Set<string> =>
  new Set(allowsIn(rules).flatMap((rule) => (rule.may === 'group' ? reservedBy(rule) : [])))

const isFree = (name: string, reserved: ReadonlySet<string>): boolean =>
  name === anyName ? reserved.size === 0 : !reserved.has(name) && !reserved.has(anyName)

/** Whether the first rule matches every request that the second does. Returns false when unsure. */
function covers(wide: AclRule, narrow: AclRule): boolean {
  if (wide.may !== narrow.may || !coversSubject(wide.who, narrow.who)) return false
  // A placeholder and literal text can be spelt alike.
  if (wide.literal !== narrow.literal && wide.filter.includes('{')) return false
  const [outer, inner] = [filterFor(wide, narrow.who), filterFor(narrow, narrow.who)]
  // filterMatches rejects most pairs without splitting them.
  return (inner === '#' || filterMatches(outer, inner)) && filterCovers(outer, inner)
}

const coversSubject = (wide: string, narrow: string): boolean =>
  wide === narrow || wide === 'everyone' || (wide === 'users' && narrow.startsWith('user:'))

/** Fills in `{user}` if the subject is one user whose name needs no escaping. */
function filterFor({ filter, literal }: AclRule, who: string): string {
  const name = literal !== true && filter.includes('{user}') ? /^user:([\w.-]+)$/.exec(who)?.[1] : undefined
  return name === undefined ? filter : filter.replace(/(?<=^|\/)\{user\}(?=\/|$)/g, name)
}
