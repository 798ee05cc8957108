/** The current tour step: its instruction, its action button and an explanation of the result. */
import type { Deed } from '@jwp/simulator/play'
import { useEffect, useRef } from 'preact/hooks'
import { tour, tourStateOf } from '../plan/tour.js'
import type { SessionState } from './session.js'

interface TourProps {
  readonly now: SessionState
  readonly step: number
  readonly act: (does: Deed, ...to: readonly string[]) => void
  readonly goTo: (step: number) => void
  readonly leave: () => void
}

export function TourCard({ now, step, act, goTo, leave }: TourProps) {
  const title = useRef<HTMLHeadingElement>(null)
  const isFirst = useRef(true)
  useEffect(() => {
    if (!isFirst.current) title.current?.focus({ preventScroll: true })
    isFirst.current = false
  }, [step])
  const { title: name, text, tasks, seen } = tour[step - 1]!
  const { task, isUnderWay } = tourStateOf(tour[step - 1]!, now.acts, now.picture)
  const isOver = task === undefined && tasks.length > 0
  const isLast = step === tour.length
  return (
    <section class="card tour" aria-label="Tour">
      <p class="step">
        {step} of {tour.length}
      </p>
      <h2 ref={title} tabIndex={-1}>
        {name}
      </h2>
      {!isOver && <p>{isUnderWay ? task!.meanwhile : (task?.before ?? text)}</p>}
      <p role="status">{isOver ? seen : ''}</p>
      {isLast && <Summary />}
      <div class="buttons">
        {task !== undefined && (
          <button type="button" class="main" disabled={isUnderWay} onClick={() => act(task.does, ...task.to)}>
            {isUnderWay ? 'Watch…' : task.label}
          </button>
        )}
        {!isLast && (
          <button type="button" class={isOver ? 'main' : 'quiet'} onClick={() => goTo(step + 1)}>
            {isOver ? 'Next' : 'Skip'}
          </button>
        )}
        {isOver && (
          <button type="button" class="quiet" onClick={() => goTo(step)}>
            Again
          </button>
        )}
        {isLast && (
          <button type="button" class="main" onClick={leave}>
            End the tour
          </button>
        )}
      </div>
    </section>
  )
}

function Summary() {
  return (
    <dl>
      <dt>Why is nothing lost?</dt>
      <dd>Each server keeps a copy until the message is replicated, and resends it after a failure.</dd>
      <dt>Who decides the order?</dt>
      <dd>The root. It assigns each message a log index.</dd>
      <dt>What happens when the root dies?</dt>
      <dd>A member takes over. It has every delivered message.</dd>
    </dl>
  )
}
