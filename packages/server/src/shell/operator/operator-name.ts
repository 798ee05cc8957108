/** Who makes a change, as `jwp log --admin` shows it: a name of the operator's own choice. The token alone proves anything. */
import { maxOperatorWordsLength } from '@jwp/protocol'

/** @throws Error in words */
export function operatorNameIn(by: unknown): string {
  return wordsIn(by, 'the operator name') ?? ''
}

/** @throws Error in words */
export function wordsIn(value: unknown, what: string): string | undefined {
  if (value === undefined || value === null || value === '') return undefined
  if (typeof value !== 'string' || value.length > maxOperatorWordsLength || /[\p{Cc}\p{Cs}]/u.test(value))
    throw new Error(
      `${what} must be one line of at most ${maxOperatorWordsLength} characters, without control characters`,
    )
  return value
}
