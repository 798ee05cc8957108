/** The history that an SSE subscriber requests: `?last=10`, or `?from=2026-12-24T18:00Z`. */
import type { ReplayStart } from '@jwp/protocol'
import { valuesIn } from '@jwp/server/core'

/** A string is an error message. Undefined: only retained messages. */
export function pastWishOf(address: string): ReplayStart | string | undefined {
  const [last, from] = [valuesIn(address, 'last')?.[0], valuesIn(address, 'from')?.[0]]
  if (last !== undefined && from !== undefined) return 'last and from cannot be used together'
  if (last !== undefined)
    return /^[1-9]\d{0,14}$/.test(last)
      ? { last: Number(last) }
      : 'last must be a number of messages, 1 or more'
  if (from === undefined) return undefined
  const time = /^\d{1,15}$/.test(from) ? Number(from) : Date.parse(from)
  return Number.isNaN(time) ? 'from must be a date such as 2026-12-24T18:00Z, or Unix milliseconds' : { time }
}
