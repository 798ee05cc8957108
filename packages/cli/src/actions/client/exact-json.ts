/** Preserves JSON numbers that JavaScript would round, such as 64-bit ids. */
import { payloadOf } from '@jwp/client'
import type { Activity } from '@jwp/protocol'

const string = /"(?:[^"\\]+|\\.)*"/.source
const stringOrNumber = new RegExp(`${string}|-?\\d[\\d.eE+-]*`, 'gs')
const stringOrSpace = new RegExp(`(${string})|\\s+`, 'gs')
const decoder = new TextDecoder()

/** The first number that parsing has changed, if this text is the JSON of the activity. */
export function inexactNumberIn(json: string, activity: Activity): string | undefined {
  if (!/[\d.]{16}|\d[eE]/.test(json) || !isSourceOf(json, activity)) return undefined
  for (const [token] of json.matchAll(stringOrNumber))
    if (!token.startsWith('"') && canonical(token) !== canonical(String(Number(token)))) return token
  return undefined
}

/** A received activity as JSON on one line, with its numbers as published. */
export function exactJsonOf(activity: Activity, includesUser: boolean): string {
  const { authenticated_user: user, ...rest } = activity
  const published = decoder.decode(payloadOf({ activity }))
  if (inexactNumberIn(published, rest) === undefined) return JSON.stringify(includesUser ? activity : rest)
  const compact = published.replace(stringOrSpace, '$1')
  return includesUser ? `${compact.slice(0, -1)},"authenticated_user":${JSON.stringify(user)}}` : compact
}

/** Whether the payload is the activity's JSON, rather than plain text that was wrapped in an activity. */
function isSourceOf(payload: string, activity: Activity): boolean {
  try {
    return JSON.stringify(JSON.parse(payload)) === JSON.stringify(activity)
  } catch {
    return false
  }
}

/** Reduces a number to its significant digits and exponent, for exact comparison. */
function canonical(number: string): string {
  const [, whole = number, fraction = '', exponent = '0'] = /^-?(\d+)\.?(\d*)(?:e(.+))?$/i.exec(number) ?? []
  const digits = (whole + fraction).replace(/^0+/, '')
  let end = digits.length
  while (digits[end - 1] === '0') end--
  return end === 0
    ? '0'
    : `${digits.slice(0, end)}e${Number(exponent) - fraction.length + digits.length - end}`
}
