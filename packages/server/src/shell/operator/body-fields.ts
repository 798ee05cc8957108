/** Checks for the fields of a POST body. Each throws an error that tells the operator what is wrong. */
import { maxOperatorWordsLength } from '@jwp/protocol'

/** Who makes a change, as `jwp log --admin` shows it: a name of the operator's own choice. The token alone proves anything. */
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
