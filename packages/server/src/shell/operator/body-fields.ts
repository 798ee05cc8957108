/** Checks for the fields of a POST body. Each throws an error that tells the operator what is wrong. */
import { maxOperatorWordsLength } from '@jwp/protocol'

/** A misspelt field must not widen a deletion, or drop a limit, silently. */
export function onlyFields(body: object, names: readonly string[]): void {
  const unknown = Object.keys(body).find((name) => !names.includes(name))
  if (unknown !== undefined)
    throw new Error(`unknown field ${JSON.stringify(unknown.slice(0, 64))}: expected ${names.join(', ')}`)
}

/**
 * The operator's self-declared name, which `jwp log --admin` shows. It is not verified: only the token authenticates.
 */
export function operatorNameIn(by: unknown): string {
  return lineIn(by, 'the operator name') ?? ''
}

export function lineIn(value: unknown, what: string): string | undefined {
  if (value === undefined || value === null || value === '') return undefined
  if (typeof value !== 'string' || value.length > maxOperatorWordsLength || /[\p{Cc}\p{Cs}]/u.test(value))
    throw new Error(
      `${what} must be one line of at most ${maxOperatorWordsLength} characters, without control characters`,
    )
  return value
}

export function oneOf<Choice>(choices: readonly Choice[], value: unknown, what: string): Choice {
  if (!choices.includes(value as Choice)) throw new Error(`${what} must be one of ${choices.join(', ')}`)
  return value as Choice
}
