/** The query string of `GET /history`. */
import { maxHistoryLimit } from '@jwp/protocol'
import type { CommandOf } from '../../broker/commands.js'
import { InvalidCommand } from '../../broker/invalid-command.js'
import { attempt, filtersOf } from '../arguments.js'
import { valuesIn } from './address-query.js'

/** A string is an error message. Undefined: invalid percent-encoding. */
export function historyRequestOf(address: string): CommandOf<'history'> | string | undefined {
  const [topics, befores, afters, limits] = ['topic', 'before', 'after', 'limit'].map((name) =>
    valuesIn(address, name),
  )
  if (!topics || !befores || !afters || !limits) return undefined
  if (befores.length + afters.length > 1) return 'give at most one of before and after'
  const limit = limits.length === 0 ? undefined : /^\d+$/.test(limits.join()) ? Number(limits[0]) : 0
  if (limit !== undefined && (limit < 1 || limit > maxHistoryLimit))
    return `limit must be a whole number from 1 to ${maxHistoryLimit}`
  const filters = attempt((given) => filtersOf(given, 'topic'), topics)
  if (filters instanceof InvalidCommand) return filters.message
  const [before, after] = [boundOf(befores[0]), boundOf(afters[0])]
  if (Number.isNaN(before ?? after))
    return 'before and after must be a cursor, a date such as 2026-12-24T18:00Z, or Unix milliseconds'
  return { type: 'history', id: 0, filters, broadcasts: filters.length === 0, before, after, limit }
}

/** A relative reference, so that it also holds behind a proxy with a sub-path. */
export function nextPageQuery({ filters, after, limit }: CommandOf<'history'>, cursor: string): string {
  const pairs = [
    ...filters.map((filter) => `topic=${encodeURIComponent(filter)}`),
    `${after === undefined ? 'before' : 'after'}=${cursor}`,
    ...(limit === undefined ? [] : [`limit=${limit}`]),
  ]
  return `?${pairs.join('&')}`
}

/** A cursor starts with a letter. NaN: neither a cursor nor a time. */
function boundOf(text: string | undefined): string | number | undefined {
  if (text === undefined || /^[a-z]/i.test(text)) return text
  if (/^\d{1,15}$/.test(text)) return Number(text)
  // The unescaped + of a time zone arrives as a space.
  return /^\d{4}-\d\d-\d\d/.test(text) ? Date.parse(text.replace(/(:[\d.]+) (\d\d:?\d\d)$/, '$1+$2')) : NaN
}
