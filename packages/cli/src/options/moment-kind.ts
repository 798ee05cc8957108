/** A time in the past: a date, or how long ago it was. In Unix milliseconds. */
import { duration, type OptionKind } from '@jwp/protocol/options'

const datePattern = /^\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d)?)?$/

export const moment: OptionKind<number> = {
  placeholder: '<when>',
  unit: undefined,
  read: (text) => {
    const unixMs = datePattern.test(text) ? Date.parse(text) : Date.now() - ageOf(text)
    if (Number.isNaN(unixMs)) throw expected(text)
    if (unixMs > Date.now()) throw new Error(`${text} is in the future`)
    return unixMs
  },
  complaint: (value) => (Number.isFinite(value) ? undefined : 'a time in Unix milliseconds'),
  show: (unixMs) => new Date(unixMs).toISOString(),
}

function ageOf(text: string): number {
  try {
    return duration.read(text)
  } catch {
    throw expected(text)
  }
}

const expected = (text: string): Error =>
  new Error(`expected a date such as 2026-12-24T18:00 or an age such as 10min, not ${JSON.stringify(text)}`)
