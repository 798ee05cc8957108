/** Steps through the pages of a list. */
import { useRef } from 'preact/hooks'

interface PagerProps {
  /** Names the list for screen readers. */
  readonly of: string
  readonly cursor: string | undefined
  readonly next: string | undefined
  readonly go: (cursor: string | undefined) => void
}

export function Pager({ of, cursor, next, go }: PagerProps) {
  // The API has no cursor for the previous page, so remember it for each page visited. A reload loses this map, and the
  // button then leads to the first page.
  const previous = useRef(new Map<string, string | undefined>()).current
  if (cursor === undefined && next === undefined) return null
  const forwards = (): void => {
    if (next === undefined || next === cursor) return
    previous.set(next, cursor)
    go(next)
  }
  // Use aria-disabled, because a disabled button would lose the focus.
  return (
    <div class="buttons pager" role="group" aria-label={`Pages of ${of}`}>
      <button
        type="button"
        aria-disabled={cursor === undefined}
        onClick={() => cursor !== undefined && go(previous.get(cursor))}
      >
        {cursor === undefined || previous.has(cursor) ? 'Previous' : 'First page'}
      </button>
      <button type="button" aria-disabled={next === undefined} onClick={forwards}>
        Next
      </button>
    </div>
  )
}
