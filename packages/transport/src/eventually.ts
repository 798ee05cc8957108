/**
 * Polling helpers for tests and benchmarks. The timeout grows with the machine's load, and its error names the awaited
 * condition.
 */
import { waitUntil } from './wait-until.js'

const usualLimitMs = 30_000

/**
 * Resolves with the first value that is neither undefined nor false.
 * @throws Error on timeout, with `what` as its description. If `what` is a function, it is called at that point
 */
export async function eventually<Value>(
  what: string | (() => string),
  look: () => Value | undefined | false | Promise<Value | undefined | false>,
  limitMs = usualLimitMs,
  everyMs = 5,
): Promise<Value> {
  let value: Value | undefined | false
  const see = async (): Promise<boolean> => {
    value = await look()
    return value !== undefined && value !== false
  }
  if ((await waitUntil(see, { everyMs, limitMs })) === undefined)
    throw new Error(`timed out after ${limitMs} ms: ${typeof what === 'string' ? what : what()}`)
  return value as Value
}

/** Like `eventually`, for a boolean condition whose source code is the default description. */
export async function until(condition: () => boolean, what = String(condition)): Promise<void> {
  await eventually(what, condition, usualLimitMs, 1)
}
