/** Parses a point in time, given as a date or an age, into Unix milliseconds. */
import { readIsoTime } from '@jwp/protocol'
import { duration, type OptionKind } from '@jwp/protocol/options'

export const isBare = (text: string): boolean => /^[\d.]+ ?$/.test(text)

/** Parses an age into milliseconds. Returns undefined if it is invalid or has no unit. */
export function readAge(text: string): number | undefined {
  try {
    return isBare(text) ? undefined : duration.read(text)
  } catch {
    return undefined
  }
}

/** A date without a zone is local, like the times that are printed. */
export function readMoment(text: string): number | undefined {
  const time = readIsoTime(text.replace(/^(19[7-9]\d|2\d{3})(\d\d)(\d\d)$/, '$1-$2-$3'))
  if (time !== undefined) return Date.parse(time.text)
  const ageMs = readAge(text.replace(/ ago$/, ''))
  return ageMs === undefined ? undefined : Math.max(0, Date.now() - ageMs)
}

/** An option kind for a point in the past. */
export const moment: OptionKind<number> = {
  placeholder: '<when>',
  unit: undefined,
  read: (typed) => {
    const text = typed.trim()
    // Here a date alone is midnight in UTC, as `Date.parse` reads it.
    const isDay = /^\d{4}-\d\d-\d\d$/.test(text) && readIsoTime(text) !== undefined
    const unixMs = isDay ? Date.parse(text) : (readMoment(text) ?? Date.now() - bareAgeOf(text))
    if (unixMs > Date.now()) throw new Error(`${text} is in the future`)
    return unixMs
  },
  complaint: (value) => (Number.isFinite(value) ? undefined : 'a time in Unix milliseconds'),
  show: (unixMs) => new Date(unixMs).toISOString(),
}

/**
 * Reads a number without a unit as milliseconds, which scripts rely on. Rejects one that looks like a date or Unix
 * time.
 */
function bareAgeOf(text: string): number {
  if (!/^\d{1,9}(\.\d+)?$/.test(text) || /^20[1-9]\d[01]\d[0-3]\d$/.test(text))
    throw new Error(
      `expected a date such as 2026-12-24T18:00 or an age such as 10min, not ${JSON.stringify(text)}`,
    )
  if (Number(text) > 0)
    process.stderr.write(`warning: ${text} has no unit, and is read as an age of ${text} ms\n`)
  return Number(text)
}
