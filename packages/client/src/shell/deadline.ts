/** The longest delay that `setTimeout` accepts. */
const longestTimerMs = 2_147_483_647

/** Starts a timeout, and returns a function that cancels it. A timeout of `Infinity` never fires. */
export function startTimeout(withinMs: number, onTimeout: () => void): () => void {
  if (withinMs > longestTimerMs) return () => undefined
  const timer = setTimeout(onTimeout, withinMs)
  return () => {
    clearTimeout(timer)
  }
}

/** Waits up to `withinMs` for work that never rejects, and resolves with the remaining time. */
export function timeLeftAfter(work: Promise<unknown>, withinMs: number): Promise<number> {
  const untilMs = performance.now() + withinMs
  return new Promise((resolve) => {
    const cancelTimeout = startTimeout(withinMs, () => resolve(0))
    void work.then(() => {
      cancelTimeout()
      resolve(Math.max(0, untilMs - performance.now()))
    })
  })
}
