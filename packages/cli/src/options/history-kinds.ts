/** The values of `jwp history` and `jwp retention`. They refuse bare numbers that would be read in the wrong unit. */
import { readIsoTime } from '@jwp/protocol'
import { duration, size, type OptionKind } from '@jwp/protocol/options'
import { moment } from './moment-kind.js'

const isBare = (text: string): boolean => /^[\d.]+ ?$/.test(text)

function readAge(text: string): number | undefined {
  try {
    return isBare(text) ? undefined : duration.read(text)
  } catch {
    return undefined
  }
}

/** As milliseconds, `--age 30` would delete everything. */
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

/** A cursor, or Unix milliseconds. A date without a zone is local, like the times that are printed. */
export const pageBound: OptionKind<string | number> = {
  placeholder: '<cursor|when>',
  unit: undefined,
  read: (typed) => {
    const text = typed.trim()
    if (/^c[\da-z.]+-[\da-z]+$/.test(text)) return text
    const time = readIsoTime(text)
    if (time !== undefined) return moment.read(time.text)
    const ageMs = readAge(text)
    if (ageMs !== undefined) return Math.max(0, Date.now() - ageMs)
    throw new Error(
      `expected a cursor, a date such as 2026-12-24T18:00 or an age such as 10min, not ${JSON.stringify(typed)}`,
    )
  },
  complaint: () => undefined,
  show: (value) => (typeof value === 'string' ? value : moment.show(value)),
}
