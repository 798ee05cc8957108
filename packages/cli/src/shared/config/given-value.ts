/** A setting with its origin, and how the text of a variable or a file becomes its value. */
import { readOption, secretUrl, shownBriefly, type Option } from '@jwp/protocol/options'

export interface GivenValue {
  readonly value: unknown
  readonly source: 'flag' | 'variable' | 'file'
  /** Where the value was set, for error messages: `--data`, `JWP_DATA` or `jwp.yaml, line 3`. */
  readonly origin: string
}

/** Explicitly set values, by flag name. */
export type GivenValues = ReadonlyMap<string, GivenValue>

export const booleanWords = { true: ['true', 'on', 'yes', '1'], false: ['false', 'off', 'no', '0'] } as const

export const isBoolean = ({ kind }: Option): boolean =>
  kind.placeholder === undefined || kind.placeholder === 'on|off'

export const isList = ({ kind }: Option): boolean => /,(…|\.\.\.>)$/.test(kind.placeholder ?? '')

export const isPath = ({ kind }: Option, text: string): boolean =>
  /^<(file|folder|file\|url)>$/.test(kind.placeholder ?? '') && !/^https?:\/\//i.test(text)

export const isCommand = ({ kind }: Option): boolean => kind.placeholder === '<command>'

/** @throws Error that says what was expected */
export function valueOfText(option: Option, text: string): unknown {
  // The usual error quotes the value, and such a URL often carries credentials.
  const expected = option.kind === secretUrl ? secretUrl.complaint(text) : undefined
  if (expected !== undefined) throw new Error(`expected ${expected}`)
  if (option.otherwise === 'unlimited' && text.toLowerCase() === 'unlimited') return undefined
  if (!isBoolean(option)) return readOption(option, text)
  const isOneOf = (words: readonly string[]): boolean => words.includes(text.toLowerCase())
  if (isOneOf(booleanWords.true) || isOneOf(booleanWords.false)) return isOneOf(booleanWords.true)
  throw new Error(`expected true or false, not ${shownBriefly(text)}`)
}
