/** Repeats a request: one at a time, and only while the tab is visible. */
import type { Failure } from './api.js'

export const listEveryMs = 5_000

/**
 * @param everyMs the pause between an answer and the next request
 * @param step resolves with its failure, if any
 * @returns a function that stops it and aborts the request in flight
 */
export function poll(
  everyMs: number,
  step: (signal: AbortSignal) => Promise<Failure | undefined>,
): () => void {
  const stop = new AbortController()
  const { signal } = stop
  let timer: ReturnType<typeof setTimeout> | undefined
  const run = async (): Promise<void> => {
    if (document.hidden)
      return document.addEventListener('visibilitychange', () => void run(), { once: true, signal })
    const failure = await step(signal)
    // Do not retry: an invalid request stays invalid, and each refused one is logged as a failed login.
    if (signal.aborted || failure?.status === 400 || failure?.status === 403) return
    timer = setTimeout(() => void run(), failure === undefined ? everyMs : Math.max(everyMs, listEveryMs))
  }
  void run()
  return () => {
    clearTimeout(timer)
    stop.abort()
  }
}
