/**
 * Parsers for the flag values of `jwp history` and `jwp retention`. They reject a number without a unit where it could
 * be misread.
 */
import { duration, size, type OptionKind } from '@jwp/protocol/options'
import { isBare, moment, readAge, readMoment } from './moment-kind.js'

/** An age that requires a unit: read as milliseconds, `--age 30` would delete everything. */
export const policyAge: OptionKind<number> = {
  ...duration,
  read: (text) => {
    const ageMs = readAge(text)
    if (ageMs !== undefined) return ageMs
    throw new Error(`expected an age with a unit (s, min, h or d) such as 30d, not ${JSON.stringify(text)}`)
  },
}

export const policyBytes: OptionKind<number> = {
  ...size,
  read: (text) => {
    const bytes = size.read(text)
    if (!isBare(text) || (bytes >= 1_024 && !text.includes('.'))) return bytes
    throw new Error(`expected a size with a unit such as 500MiB or 2GiB, not ${JSON.stringify(text)}`)
  },
}

/** A cursor, or Unix milliseconds. */
export const pageBound: OptionKind<string | number> = {
  placeholder: '<cursor|when>',
  unit: undefined,
  read: (typed) => {
    const text = typed.trim()
    if (/^c[\da-z.]+-[\da-z]+$/.test(text)) return text
    const unixMs = readMoment(text)
    if (unixMs !== undefined) return unixMs
    throw new Error(
      `expected a cursor, a date such as 2026-12-24T18:00 or an age such as 10min, not ${JSON.stringify(typed)}`,
    )
  },
  complaint: () => undefined,
  show: (value) => (typeof value === 'string' ? value : moment.show(value)),
}
