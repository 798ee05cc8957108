/** The query string of `GET /history`. */
import { maxHistoryLimit, readIsoTime } from '@jwp/protocol'
import type { CommandOf } from '../../broker/common/commands.js'
import { InvalidCommand } from '../../broker/common/invalid-command.js'
import { attempt, filtersOf } from '../arguments.js'
import { valuesIn, whyCutFilter, whyNotParameters } from './address-query.js'

const parameters = { repeatable: ['topic'], single: ['before', 'after', 'limit'] }

/** Mistaken parameter names and their corrections. Ignoring them would silently return the wrong page. */
const mistaken = {
  cursor: 'before or after',
  from: 'after',
  last: 'limit',
  filter: 'topic',
  subscribe: 'topic',
  topics: 'topic',
}

/** @returns the command, an error message, or undefined for invalid percent-encoding */
export function historyRequestOf(address: string): CommandOf<'history'> | string | undefined {
  const [topics, befores, afters, limits] = ['topic', 'before', 'after', 'limit'].map((name) =>
    valuesIn(address, name),
  )
  if (!topics || !befores || !afters || !limits) return undefined
  for (const [name, meant] of Object.entries(mistaken))
    if (valuesIn(address, name)?.length !== 0) return `unknown parameter ${name}: use ${meant}`
  if (befores.length + afters.length > 1) return 'give at most one of before and after'
  const whyNot = whyNotParameters(address, parameters) ?? whyCutFilter(address)
  if (whyNot !== undefined) return whyNot
  const limit = limits.length === 0 ? undefined : /^\d+$/.test(limits.join()) ? Number(limits[0]) : 0
  if (limit !== undefined && (limit < 1 || limit > maxHistoryLimit))
    return `limit must be a whole number from 1 to ${maxHistoryLimit}`
  const filters = attempt((given) => filtersOf(given, 'topic'), topics)
  if (filters instanceof InvalidCommand) return filters.message
  const bounds = attempt((texts) => texts.map(boundOf), [befores[0], afters[0]])
  if (bounds instanceof InvalidCommand) return bounds.message
  const [before, after] = bounds
  return { type: 'history', id: 0, filters, broadcasts: filters.length === 0, before, after, limit }
}

/** The link to the next page. It is relative, so that it also works behind a proxy with a sub-path. */
export function nextPageQuery({ filters, after, limit }: CommandOf<'history'>, cursor: string): string {
  const pairs = [
    ...filters.map((filter) => `topic=${encodeURIComponent(filter)}`),
    `${after === undefined ? 'before' : 'after'}=${cursor}`,
    ...(limit === undefined ? [] : [`limit=${limit}`]),
  ]
  return `?${pairs.join('&')}`
}

/** Parses a page bound: a cursor, which starts with a letter, or a time. @throws InvalidCommand */
function boundOf(text: string | undefined): string | number | undefined {
  if (text === undefined || /^[a-z]/i.test(text)) return text
  if (/^\d{10}$/.test(text))
    throw new InvalidCommand(`${text} looks like Unix seconds: give milliseconds (${text}000)`)
  if (/^\d{1,15}$/.test(text)) return Number(text)
  // The unescaped + of a time zone arrives as a space.
  const time = readIsoTime(text.replace(/(:[\d.,]+) (\d\d(?::?\d\d)?)$/, '$1+$2'))
  if (time === undefined)
    throw new InvalidCommand(
      'before and after must be a cursor, a date such as 2026-12-24T18:00Z, or Unix milliseconds',
    )
  // A time without a zone is ambiguous, since servers may be in different time zones.
  if (time.hasTime && !time.hasZone)
    throw new InvalidCommand(`${text} needs a time zone, such as Z or +01:00`)
  return Date.parse(time.hasZone ? time.text : `${time.text}Z`)
}
