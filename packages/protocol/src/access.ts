/**
 * Who may publish and read what: rules that operators set, as the log carries them. A rule belongs to its key: who, what
 * they may, and the filter. Two halves of a divided network may change the same rule (`contested.ts`).
 */
import { changedValue, headsShape, marksShape, type Contested } from './contested.js'
import { whyNoGroupName } from './groups.js'
import type { LogIndex, PublisherMark } from './ids.js'
import { maxMarksPerRule, maxOperatorWordsLength } from './limits.js'
import { count, flag, list, MalformedMessage, maybe, oneOf, pair, record, text, type Check } from './shape.js'
import { isMemberTopic } from './rooms.js'
import { whyNoFilter } from './topics.js'

/** The filter of a `group` rule is a group's name, or `+` or `#` for all names. */
export const accessKinds = ['publish', 'subscribe', 'group'] as const
export type AccessKind = (typeof accessKinds)[number]

/** From the strictest on. `default`: the rule is withdrawn. */
export const verdicts = ['deny', 'default', 'allow'] as const
export type Verdict = (typeof verdicts)[number]

/** In rules it stands for what has no topic. No topic has this name. */
export const broadcastFilter = '$broadcast'

/** In rules it stands for the list of online users and its changes. */
export const presenceFilter = '$presence'

/** Whether this filter lies under `$SYS`, where MQTT clients find statistics and the states of bridges. */
export const isSysFilter = (filter: string): boolean => filter === '$SYS' || filter.startsWith('$SYS/')

/** Only rules are about all of them. */
const allInboxes = ['$user/#', '$session/#']

export interface AccessKey {
  /** `everyone`, `anonymous`, `users` (all named ones), or `user:` and a name. */
  readonly who: string
  readonly may: AccessKind
  readonly filter: string
  /** Its levels `{user}` and `{client}` are placeholders. Absent: they are text, as for servers below level 4. */
  readonly hasPlaceholders?: boolean | undefined
}

/** Body of an `access` or `rule` entry. */
export interface AccessBody extends AccessKey {
  readonly verdict: Verdict
  /** Of each publisher of changes to this rule, the last one that is known to whoever makes this change. */
  readonly knows: readonly PublisherMark[]
  /** The operator, by a name of its own choice. */
  readonly by?: string | undefined
}

export interface AccessRow extends AccessKey, Contested<Verdict> {
  /** A subscribe rule's earlier verdicts, oldest first, each with the index that ended it. Older servers ignore it. */
  readonly earlier?: readonly (readonly [until: LogIndex, Verdict])[] | undefined
}

/** It comes with a login, and is about that session alone. */
export interface SessionRule {
  readonly may: AccessKind
  readonly filter: string
  readonly verdict: 'deny' | 'allow'
}

/** Why this is nobody, in words; undefined: it is who a rule can be about. */
export function whyNobody(who: string): string | undefined {
  return ['everyone', 'anonymous', 'users'].includes(who) || /^user:./s.test(who)
    ? undefined
    : 'a rule is for users (all named ones), everyone, anonymous or user:NAME'
}

export function whyNoRuleFilter(filter: string): string | undefined {
  if (isMemberTopic(filter)) return "the rules for a room's topic apply to its members: leave out $members/"
  return filter === broadcastFilter || allInboxes.includes(filter) ? undefined : whyNoFilter(filter)
}

/**
 * Why this is no valid rule; undefined: it is one.
 * @param isLiteral text that resembles a placeholder is meant as it stands
 */
export function whyNoRule({ who, may, filter }: AccessKey, isLiteral: boolean): string | undefined {
  return whyNoTarget(may, filter) ?? whyNobody(who) ?? (isLiteral ? undefined : placeholderHint(filter))
}

function whyNoTarget(may: AccessKind, filter: string): string | undefined {
  if (may === 'group')
    return filter === '+' || filter === '#'
      ? undefined
      : whyNoGroupName(filter)?.concat('; + stands for any name')
  // The longer form in which it is logged must be valid.
  if (isSysFilter(filter)) return whyNoFilter(`$session/${filter}`)
  if (filter !== presenceFilter) return whyNoRuleFilter(filter)
  return may === 'subscribe' ? undefined : `${presenceFilter} can only be subscribed to`
}

/** The placeholders of Mosquitto and EMQX, and near misses of ours. `%c3` is percent-encoding. */
const lookalike = /%[uc](?![\da-zA-Z])|\$?\{+\s*(?:user|client|device)[-_]?(?:name|id)?\s*\}+/i

function placeholderHint(filter: string): string | undefined {
  for (const level of filter.split('/')) {
    const [found] = level === '{user}' || level === '{client}' ? [] : (lookalike.exec(level) ?? [])
    if (found === undefined) continue
    const meant = /%u|user/i.test(found) ? '{user}' : '{client}'
    return `${JSON.stringify(level)} is not a placeholder: write ${meant} as a whole level`
  }
  return undefined
}

export const accessKeyOf = ({ who, may, filter, hasPlaceholders }: AccessKey): string =>
  JSON.stringify(hasPlaceholders === true ? [who, may, filter, true] : [who, may, filter])

/** The rule after a change of which the log holds `[publisher, n]`. */
export function changedRule(
  row: AccessRow | undefined,
  { who, may, filter, hasPlaceholders, verdict, knows }: AccessBody,
  mark: PublisherMark,
): AccessRow {
  const key = { who, may, filter, ...(hasPlaceholders === true && { hasPlaceholders }) }
  return { ...key, ...changedValue(row, { value: verdict, knows, mark }, maxMarksPerRule) }
}

export function verdictOf({ heads }: AccessRow): Verdict {
  return verdicts.find((verdict) => heads.some(([, , said]) => said === verdict)) ?? 'default'
}

const who: Check<string> = (value, where) => checked(text(1_024)(value, where), whyNobody, where)
const target = { may: oneOf(accessKinds), filter: text(512) }
const key = { who, ...target, hasPlaceholders: maybe(flag) }
const marks = marksShape(maxMarksPerRule)

export const accessBodyShape: Check<AccessBody> = withValidFilter(
  record({
    ...key,
    ...{ verdict: oneOf(verdicts), knows: marks, by: maybe(text(maxOperatorWordsLength)) },
  }),
)
export const accessRowShape: Check<AccessRow> = withValidFilter(
  record({
    ...key,
    heads: headsShape(oneOf(verdicts), maxMarksPerRule),
    knows: marks,
    earlier: maybe(list(pair(count, oneOf(verdicts)), 4_096)),
  }),
)
export const sessionRuleShape: Check<SessionRule> = withValidFilter(
  record({
    ...target,
    verdict: oneOf<SessionRule['verdict']>(['deny', 'allow']),
  }),
)

function withValidFilter<Rule extends Pick<AccessKey, 'filter' | 'may'>>(shape: Check<Rule>): Check<Rule> {
  return (value, where) => {
    const rule = shape(value, where)
    checked(rule.filter, (filter) => whyNoTarget(rule.may, filter), 'filter')
    return rule
  }
}

function checked(value: string, whyNot: (value: string) => string | undefined, where: string): string {
  const info = whyNot(value)
  if (info !== undefined) throw new MalformedMessage(`${where}: ${info}`)
  return value
}
