/**
 * Polls for a condition, with a timeout that grows with the machine's load. The load is measured only when the timeout
 * is reached.
 */
import { availableParallelism, loadavg } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'

/** The cap on the slowness factor. A machine that is slower than this counts as stuck. */
const maxSlowness = 12
/** The size of the CPU benchmark, which takes under a millisecond on an idle modern machine. */
const rounds = 400_000
const usualMs = 2

/** How many times longer than usual a process takes for its work here and now; 1 on an idle machine. */
export function slowness(): number {
  // The load average per core. A process under test gets only its share of the CPU.
  const perCore = (loadavg()[0] ?? 0) / availableParallelism()
  return Math.min(maxSlowness, Math.max(1, perCore, computingMs() / usualMs))
}

/** The benchmark's best time of four runs, since the first ones are not yet optimised. */
function computingMs(): number {
  let bestMs = Infinity
  for (let attempt = 0; attempt < 4; attempt++) {
    const startedMs = performance.now()
    let sum = 0
    for (let round = 0; round < rounds; round++) sum = (sum * 31 + round) | 0
    // Use `sum`, or the compiler could remove the loop.
    bestMs = Math.min(bestMs, performance.now() - startedMs + (sum === 0.5 ? 1 : 0))
  }
  return bestMs
}

/**
 * Polls until the condition holds, and resolves with the elapsed milliseconds. Resolves with undefined after `limitMs`,
 * scaled by `slowness`.
 */
export async function waitUntil(
  question: () => boolean | Promise<boolean>,
  options: { readonly everyMs: number; readonly limitMs: number },
): Promise<number | undefined> {
  const startedMs = performance.now()
  let limitMs = options.limitMs
  for (;;) {
    if (await question()) return performance.now() - startedMs
    const passedMs = performance.now() - startedMs
    if (passedMs > limitMs) {
      limitMs = Math.max(limitMs, options.limitMs * slowness())
      if (passedMs > limitMs) return undefined
    }
    await sleep(options.everyMs)
  }
}
