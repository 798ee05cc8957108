/** Conditional requests (RFC 9110, section 13). The entity tag of a retained message is its cursor in quotes. */
import type { Timestamp } from '@jwp/protocol'
import { cursorAt, parseCursor } from '@jwp/protocol/internal'
import { anyRetained } from '../../broker/common/commands.js'

export interface ConditionHeaders {
  readonly 'if-match'?: string | undefined
  readonly 'if-none-match'?: string | undefined
}

export const entityTagOf = (timestamp: Timestamp): string => `"${cursorAt(timestamp)}"`

/** Parses entity tags leniently: command shells drop the quotes, and a proxy that compresses the response adds `W/`. */
const tagsIn = (header: string): string[] =>
  header.split(',').map((tag) => tag.trim().replace(/^(?:W\/)?"(.*)"$/, '$1'))

/** @returns `Message.replaces` for a write, or why its headers are invalid */
export function writeConditionOf({
  'if-match': match,
  'if-none-match': noneMatch,
}: ConditionHeaders): number | string | undefined {
  if (match !== undefined && noneMatch !== undefined) return 'send If-Match or If-None-Match, not both'
  if (noneMatch !== undefined) return noneMatch === '*' ? 0 : 'If-None-Match must be * when publishing'
  if (match === undefined) return undefined
  if (match === '*') return anyRetained
  const [tag = '', ...others] = tagsIn(match)
  const cursor = others.length === 0 ? parseCursor(tag) : undefined
  return cursor?.timestamp ?? 'If-Match must be * or one ETag of a retained message'
}

/** The status for a read that has found the message with this timestamp. */
export function readStatusOf(
  { 'if-match': match, 'if-none-match': noneMatch }: ConditionHeaders,
  timestamp: Timestamp,
): 200 | 304 | 412 {
  const isIn = (header: string): boolean => header === '*' || tagsIn(header).includes(cursorAt(timestamp))
  if (match !== undefined && !isIn(match)) return 412
  return noneMatch !== undefined && isIn(noneMatch) ? 304 : 200
}
