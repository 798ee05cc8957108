/** Checks for the parameters of a GET. Each tells the operator what is wrong. */
import { whyNoFilter } from '@jwp/protocol'
import { pageLimits, type Paged } from '@jwp/protocol/internal'
import type { Page, PageRequest, SortKey } from '../../core/broker/monitoring/paging.js'
import { oneOf } from './body-fields.js'

const maxTextLength = 1_024

/** A misspelt or repeated parameter must not change the selection silently. */
export function whyNotParameters(query: URLSearchParams, names: readonly string[]): string | undefined {
  const expected = names.join(', ') || 'none'
  for (const name of query.keys()) {
    if (!names.includes(name))
      return `unknown parameter ${JSON.stringify(name.slice(0, 64))}: expected ${expected}`
    if (query.getAll(name).length > 1) return `the parameter ${name} is given more than once`
  }
  return undefined
}

/** Validates a text parameter. Returns undefined if it is absent or empty. */
export function textIn(value: unknown, what: string): string | undefined {
  if (value === undefined || value === null || value === '') return undefined
  if (typeof value !== 'string' || value.length > maxTextLength)
    throw new Error(`${what} must be a string of at most ${maxTextLength} characters`)
  return value
}

/** Operators may also name what is reserved, such as `$user/#` or `$broadcast`. */
export function filterIn(value: unknown, what: 'filter' | 'topic' | 'parent'): string | undefined {
  const filter = textIn(value, what)
  if (filter === undefined) return undefined
  if (what !== 'filter' && /[+#]/.test(filter)) throw new Error(`a ${what} must not contain + or #`)
  const whyNot = whyNoFilter(filter.replace(/^\$/, '_'))
  if (whyNot !== undefined) throw new Error(whyNot.replace('a filter', `a ${what}`))
  return filter
}

export function limitIn(query: URLSearchParams, max: number = pageLimits.max): number {
  const limit = Number(query.get('limit') ?? pageLimits.default)
  if (!Number.isInteger(limit) || limit < 1 || limit > max)
    throw new Error(`limit must be an integer from 1 to ${max}`)
  return limit
}

export const pageParameters = ['sort', 'order', 'limit', 'cursor']

/**
 * @param sorts the allowed sort keys, of which the first is the default
 * @param byName the text keys, which ascend by default; numeric keys descend
 */
export function pageIn<Sort extends string>(
  query: URLSearchParams,
  sorts: readonly Sort[],
  byName: readonly Sort[],
): PageRequest<Sort> {
  const sort = oneOf(sorts, query.get('sort') ?? sorts[0], 'sort')
  const isByName = byName.includes(sort)
  const isDescending =
    oneOf(['asc', 'desc'], query.get('order') ?? (isByName ? 'asc' : 'desc'), 'order') === 'desc'
  const request = { sort, isDescending, limit: limitIn(query) }
  const cursor = query.get('cursor')
  if (cursor === null) return request
  const after = keyIn(cursor)
  if (typeof after?.[0] !== (isByName ? 'string' : 'number') || cursorOf(request, after!) !== cursor)
    throw new Error('invalid cursor: pass that of the previous page, with the same sort and order')
  return { ...request, after }
}

export function pagedOf(request: PageRequest, { entries, total, hasMore }: Page<unknown>): Paged {
  const last = entries.at(-1)?.[0]
  return { total, next: hasMore && last !== undefined ? cursorOf(request, last) : undefined }
}

const cursorOf = ({ sort, isDescending }: PageRequest, key: SortKey): string =>
  Buffer.from(JSON.stringify([...key, sort, isDescending])).toString('base64url')

function keyIn(cursor: string): SortKey | undefined {
  try {
    const [value, name] = JSON.parse(Buffer.from(cursor, 'base64url').toString()) as SortKey
    return typeof name === 'string' ? [value, name] : undefined
  } catch {
    return undefined
  }
}
