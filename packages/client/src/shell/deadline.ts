/** Longest time that Node's timers take. */
const longestTimerMs = 2_147_483_647

/** Calls `missed` after `withinMs`, unless the function that it returns was called before. `Infinity`: never. */
export function inTime(withinMs: number, missed: () => void): () => void {
  if (withinMs > longestTimerMs) return () => undefined
  const timer = setTimeout(missed, withinMs)
  return () => {
    clearTimeout(timer)
  }
}

/** Waits up to `withinMs` for work that never rejects, and resolves with the remaining time. */
export function timeLeftAfter(work: Promise<unknown>, withinMs: number): Promise<number> {
  const untilMs = performance.now() + withinMs
  return new Promise((resolve) => {
    const met = inTime(withinMs, () => resolve(0))
    void work.then(() => {
      met()
      resolve(Math.max(0, untilMs - performance.now()))
    })
  })
}
