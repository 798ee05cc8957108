/** Reduces a failing sequence until no step, action or option can be left out. */
import { playable, without, type Step } from './steps.js'

const required = ['does', 'n', 'topic', 'qos', 'filter', 'version', 'server', 'which']
const triedAtOnce = 16

function* smallerThan(steps: readonly Step[]): Generator<readonly Step[]> {
  const replaced = (at: number, actions: Step['actions']): Step[] =>
    steps.map((step, k) => (k === at ? { ...step, actions } : step))
  for (let size = steps.length >> 1; size > 0; size >>= 1)
    for (let end = steps.length; end > 0; end -= size)
      yield steps.filter((_, k) => k < end - size || k >= end)
  for (const [at, { actions }] of steps.entries())
    for (const action of actions.length > 1 ? actions : [])
      yield replaced(
        at,
        actions.filter((each) => each !== action),
      )
  for (const [at, { actions }] of steps.entries())
    for (const action of actions)
      for (const name of Object.keys(action).filter((each) => !required.includes(each)))
        yield replaced(
          at,
          actions.map((each) => (each === action ? without(each, [name]) : each)),
        )
}

/**
 * Returns the smallest failing sequence that can be found before the deadline.
 * @param fails tests a candidate sequence, and is called for several candidates concurrently
 * @param untilMs the deadline, as a `performance.now()` value
 */
export async function shrink(
  failing: readonly Step[],
  fails: (steps: readonly Step[]) => Promise<boolean>,
  untilMs: number,
): Promise<readonly Step[]> {
  const candidates = Array.from(smallerThan(failing), playable)
  while (candidates.length > 0 && performance.now() < untilMs) {
    const some = candidates.splice(0, triedAtOnce)
    const smaller = some[(await Promise.all(some.map(fails))).indexOf(true)]
    if (smaller !== undefined) return shrink(smaller, fails, untilMs)
  }
  return failing
}
