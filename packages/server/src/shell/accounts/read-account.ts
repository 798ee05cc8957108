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
} from '@jwp/protocol'
import type { ServerInputOf } from '@jwp/server/core'

export type AccountAnswer = ServerInputOf<'accounts-answered'>['answer']

const rules = list(sessionRuleShape, maxSessionRules)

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
  const {
    allowed,
    username = asked,
    permissions = [],
    seconds,
    info,
  } = answerShape(parsed(answer), 'the answer')
  if (!allowed) return { ok: false, info: visibleText(info ?? whyNot(asked)) }
  return { ok: true, username: nameFrom(username), rules: permissions, validMs: secondsInMs(seconds) }
}

/** @throws Error if the user name is missing or too long */
export function nameFrom(username: unknown): string {
  if (typeof username !== 'string' || username === '') throw new Error('the response has no user name')
  if (utf8Length(username) > maxUsernameBytes)
    throw new Error(`the user name in the response exceeds ${maxUsernameBytes} bytes`)
  return username
}

/** @throws Error that says what is wrong */
export const rulesFrom = (permissions: unknown): ReturnType<typeof rules> =>
  permissions === undefined ? [] : rules(permissions, 'permissions')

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
