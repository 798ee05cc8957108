/** Controls for simulated time: speed, pause, single step and rewind. */
import type { Act } from '@jwp/simulator/play'
import { useState } from 'preact/hooks'
import { paceIndex, paces, describePace } from '../plan/paces.js'
import { describeAct } from '../plan/descriptions.js'
import { seconds } from './chosen-card.js'
import type { SessionState, Session } from './session.js'

/** Minimum time span of the slider. */
const leastSpanMs = 5_000

export function TimeBar({ session, now }: { readonly session: Session; readonly now: SessionState }) {
  const { picture, acts, isRunning, pace, isCatchingUp } = now
  const [dragged, setDragged] = useState<number>()
  const endMs = Math.max(leastSpanMs, picture.atMs, ...acts.map(({ atMs }) => atMs))
  const shownMs = dragged ?? picture.atMs
  const share = ({ atMs }: Act): string => `${(100 * atMs) / endMs}%`
  return (
    <section class="time" aria-label="Time">
      <div class="buttons">
        <button type="button" class="main" onClick={() => session.run(!isRunning)}>
          {isRunning ? 'Pause' : 'Play'}
        </button>
        <button type="button" onClick={() => session.step()}>
          Step
        </button>
      </div>
      <label class="past">
        <span>
          {isCatchingUp ? 'Replaying… ' : 'Time '}
          <output>{seconds(shownMs)}</output>
        </span>
        <span class="track">
          <input
            type="range"
            min={0}
            max={endMs}
            step={1}
            value={shownMs}
            aria-label="Time"
            aria-valuetext={seconds(shownMs)}
            onInput={(event) => setDragged(event.currentTarget.valueAsNumber)}
            onChange={(event) => {
              setDragged(undefined)
              session.goTo(event.currentTarget.valueAsNumber)
            }}
          />
          {acts.map((act, k) => (
            <i key={k} style={{ left: share(act) }} title={`${seconds(act.atMs)}: ${describeAct(act)}`} />
          ))}
        </span>
      </label>
      <label class="pace">
        <span>
          Speed <output>{describePace(pace)}</output>
        </span>
        <input
          type="range"
          min={0}
          max={paces.length - 1}
          step={1}
          value={paceIndex(pace)}
          aria-label="Speed"
          aria-valuetext={describePace(pace)}
          onInput={(event) => session.run(isRunning, paces[event.currentTarget.valueAsNumber])}
        />
      </label>
    </section>
  )
}
