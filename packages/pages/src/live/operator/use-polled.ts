/** The latest answer to a GET that is repeated while its component is shown. */
import { useEffect, useState } from 'preact/hooks'
import { get, type Result } from './api.js'
import { listEveryMs, poll } from './poll.js'

interface PollOptions {
  readonly everyMs?: number
  /** Changing this value refetches immediately, for example after an action. */
  readonly revision?: number
}

/** After a change of `url` the old answer stays until the new one arrives, so that controls in it keep the focus. */
export function usePolled<Answer>(
  url: string,
  { everyMs = listEveryMs, revision }: PollOptions = {},
): Result<Answer> {
  const [result, setResult] = useState<Result<Answer> & { readonly url?: string }>({})
  useEffect(
    () =>
      poll(everyMs, async (signal) => {
        const { answer, failure } = await get<Answer>(url, signal)
        const isTransient = failure !== undefined && (failure.status === 0 || failure.status >= 500)
        if (!signal.aborted)
          setResult((last) => ({
            url,
            failure,
            answer: isTransient && last.url === url ? last.answer : answer,
          }))
        return failure
      }),
    [url, everyMs, revision],
  )
  return result
}

export function useRevision(): readonly [revision: number, refresh: () => void] {
  const [revision, setRevision] = useState(0)
  return [revision, () => setRevision((last) => last + 1)]
}
