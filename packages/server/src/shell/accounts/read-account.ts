/** Parses and validates the authentication backend's responses. */
import {
  count,
  flag,
  list,
  maxSessionRules,
  maxUsernameBytes,
  maybe,
  record,
  sessionRuleShape,
  text,
  utf8Length,
  visibleText,
  type Check,
  type SessionRule,
} from '@jwp/protocol'
import type { ServerInputOf } from '@jwp/server/core'

export type AccountAnswer = ServerInputOf<'accounts-answered'>['answer']

/** A field that was ignored, such as `who`, could make a rule allow more than its issuer meant. */
const exactRule: Check<SessionRule> = (value, where) => {
  const rule = sessionRuleShape(value, where)
  const unknown = Object.keys(value as object).find((name) => !Object.hasOwn(rule, name))
  if (unknown !== undefined)
    throw new Error(`a rule has the unknown field ${shown(unknown)}: expected only may, filter and verdict`)
  return rule
}

const ruleList = list(exactRule, maxSessionRules)

/** Allows an inbox that cannot exist. Like any allow rule, it limits its login to what some rule allows. */
const noGrant: SessionRule = { may: 'publish', filter: '$session/$nothing', verdict: 'allow' }

/** An empty list is what remains of a user's grants when the last is taken away, so it must not mean "unlimited". */
const rules: Check<SessionRule[]> = (value, where) => {
  const given = ruleList(value, where)
  return given.length === 0 ? [noGrant] : given
}

const answerShape = record({
  allowed: flag,
  username: maybe(text(maxUsernameBytes)),
  permissions: maybe(rules),
  seconds: maybe(count),
  info: maybe(text(1_024)),
})

/**
 * @param asked the name that was asked for, if the client gave one
 * @throws Error that says what is wrong
 */
export function readAccount(answer: string, asked: string | undefined): AccountAnswer {
  const fields = parsed(answer)
  const { allowed, username = asked, permissions, seconds, info } = answerShape(fields, 'the answer')
  if (!allowed) return { ok: false, info: visibleText(info ?? whyNot(asked)) }
  if (permissions === undefined) refuseStrayRules(fields as object, 'permissions')
  return { ok: true, username: nameFrom(username), rules: permissions ?? [], validMs: secondsInMs(seconds) }
}

/** @throws Error if the user name is missing or too long */
export function nameFrom(username: unknown): string {
  if (typeof username !== 'string' || username === '') throw new Error('the response has no user name')
  if (utf8Length(username) > maxUsernameBytes)
    throw new Error(`the user name in the response exceeds ${maxUsernameBytes} bytes`)
  return username
}

/** @throws Error that says what is wrong */
export function rulesFrom(claims: Readonly<Record<string, unknown>>): SessionRule[] {
  const claim = 'jwp_permissions'
  if (claims[claim] !== undefined) return rules(claims[claim], claim)
  refuseStrayRules(claims, claim)
  return []
}

/**
 * A login without rules may do all that the cluster allows, so rules under a wrong name must not pass unnoticed. They
 * are recognised by their fields, even if nested or encoded as a string, since other services' claims can have any name
 * but ours.
 * @throws Error
 */
function refuseStrayRules(fields: object, expected: string): void {
  for (const [name, value] of Object.entries(fields)) {
    const json = JSON.stringify(value)
    const isMisspelt = /^jwp.?perm/i.test(name) && name !== expected
    if (isMisspelt || (/"filter\\*":/.test(json) && /"verdict\\*":/.test(json)))
      throw new Error(`${shown(name)} holds ACL rules, which belong in ${expected}`)
  }
}

const shown = (name: string): string => `"${visibleText(name.slice(0, 64))}"`

const whyNot = (asked: string | undefined): string =>
  asked === undefined ? 'the token is not good' : `wrong name or secret for ${asked}`

const secondsInMs = (seconds: number | undefined): number | undefined =>
  seconds === undefined ? undefined : seconds * 1_000

function parsed(answer: string): unknown {
  try {
    return JSON.parse(answer)
  } catch {
    throw new Error('the response is not JSON')
  }
}
