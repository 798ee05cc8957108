/** Indicator lamps for four guarantees, driven by the simulator's independent checkers. */
import type { Lamp, Picture } from '@jwp/simulator/play'
import { lampTitles } from '../plan/descriptions.js'

const names = Object.keys(lampTitles) as (keyof typeof lampTitles)[]

export function Lamps({ picture: { lamps } }: { readonly picture: Picture }) {
  const reasons = names.filter((name) => lamps[name].why !== '')
  return (
    <section class="lamps" aria-label="Guarantees">
      <ul>
        {names.map((name) => (
          <li key={name} class={lamps[name].state}>
            <span class="lamp" aria-hidden="true">
              {signs[lamps[name].state]}
            </span>
            {lampTitles[name][lamps[name].state === 'kept' ? 0 : 1]}
          </li>
        ))}
      </ul>
      <div role="status">
        {reasons.map((name) => (
          <p key={name} class={lamps[name].state}>
            {lamps[name].state === 'broken' ? 'Broken: ' : ''}
            {lamps[name].why}.
          </p>
        ))}
      </div>
    </section>
  )
}

/** Symbols for users who cannot distinguish the colours. */
const signs: Readonly<Record<Lamp['state'], string>> = { kept: '✓', open: '~', broken: '!' }
