/** The side panels outside the tour: cluster-wide controls, the user's actions and the resulting events. */
import type { Act, Deed, Picture } from '@jwp/simulator/play'
import { missingRules, type MissingRule } from '../plan/missing-rules.js'
import { usualScene, type Place } from '../plan/place.js'
import { actWords, isBroken } from '../plan/words.js'
import { seconds } from './chosen-card.js'
import type { Now, Session } from './session.js'

interface SideProps {
  readonly session: Session
  readonly now: Now
  readonly act: (does: Deed, ...to: readonly string[]) => void
  readonly open: (place: Place, pace?: number) => void
}

const sizes = [1, 3, 7, 15, 30]
const rates = [0, 10, 50, 500]

/** The panel for a `jwp sim` replay, which is read-only. */
export function DrawnNetwork({ now: { place } }: { readonly now: Now }) {
  return (
    <section class="card" aria-labelledby="whole">
      <h2 id="whole">Run {place.scene.seed} of the simulator</h2>
      <p>The seed determines the servers, clients and faults. When the faults end, the cluster must heal.</p>
      <p>
        <code>
          jwp sim --seed {place.scene.seed} --faults {place.faults} --trace
        </code>{' '}
        prints every step.
      </p>
      <a href="#seed=1">A simulated cluster for you to break</a>
    </section>
  )
}

export function WholeNetwork({ now, act, open }: SideProps) {
  const { picture, place } = now
  const isDark = picture.servers.every(({ state }) => state === 'dead')
  const rate = rateAt(picture.atMs, now.acts) ?? place.scene.messagesPerSecond
  const isCut = picture.lines.length > 0 || picture.apart.length > 0
  const anew = (more: Partial<Place>, servers = place.scene.servers): void =>
    open({
      ...place,
      step: undefined,
      atMs: undefined,
      ...more,
      scene: { ...place.scene, servers, acts: [] },
    })
  const missing = missingRules.find(({ name }) => name === place.without)
  const show = ({ name, acts, pace }: MissingRule): void =>
    open(
      {
        scene: { ...usualScene, messagesPerSecond: 20, acts },
        atMs: undefined,
        without: name,
        step: undefined,
      },
      pace,
    )
  return (
    <section class="card" aria-labelledby="whole">
      <h2 id="whole">Whole cluster</h2>
      <div class="offers">
        <button type="button" onClick={() => act(isDark ? 'power' : 'blackout')}>
          {isDark ? 'Power on' : 'Cut the power'}
        </button>
        {isCut && (
          <button type="button" onClick={() => act('heal')}>
            Heal all links
          </button>
        )}
        <button type="button" onClick={() => anew({ without: undefined }, usualScene.servers)}>
          Reset
        </button>
      </div>
      <label>
        Messages per second
        <select onChange={(event) => act('traffic', event.currentTarget.value)}>
          {withIt(rates, rate).map((offered) => (
            <option key={offered} value={offered} selected={offered === rate}>
              {offered}
            </option>
          ))}
        </select>
      </label>
      <label>
        Servers
        <select onChange={(event) => anew({}, Number(event.currentTarget.value))}>
          {withIt(sizes, place.scene.servers).map((size) => (
            <option key={size} value={size} selected={size === place.scene.servers}>
              {size}
            </option>
          ))}
        </select>
      </label>
      <label class="wide">
        Mode
        <select
          onChange={(event) =>
            open({
              ...{ ...place, step: undefined, atMs: undefined },
              scene: { ...place.scene, isStrict: event.currentTarget.value === 'strict', acts: now.acts },
            })
          }
        >
          <option value="default">default: both sides of a partition continue</option>
          <option value="strict" selected={place.scene.isStrict === true}>
            strict: one side waits
          </option>
        </select>
      </label>
      <label class="wide">
        Disable a safety rule
        <select onChange={(event) => anew({ without: event.currentTarget.value || undefined })}>
          <option value="">none: unmodified code</option>
          {missingRules.map(({ name, rule }) => (
            <option key={name} value={name} selected={name === place.without}>
              {rule}
            </option>
          ))}
        </select>
      </label>
      {missing !== undefined && <Missing rule={missing} picture={picture} show={() => show(missing)} />}
    </section>
  )
}

interface MissingProps {
  readonly rule: MissingRule
  readonly picture: Picture
  readonly show: () => void
}

function Missing({ rule: { hint, seen }, picture, show }: MissingProps) {
  return (
    <div class="missing" role="status">
      {isBroken(picture) ? (
        <p>{seen}</p>
      ) : (
        <p>
          To see why it is needed, {hint}.{' '}
          <button type="button" onClick={show}>
            Show me
          </button>
        </p>
      )}
    </div>
  )
}

/** Adds the current value to the choices, because a URL may specify any value. */
const withIt = (offers: readonly number[], asked: number): number[] =>
  [...new Set([...offers, asked])].sort((a, b) => a - b)

/** The message rate set by the latest traffic action, if any. */
function rateAt(nowMs: number, acts: readonly Act[]): number | undefined {
  const last = acts.findLast(({ atMs, does }) => does === 'traffic' && atMs <= nowMs)
  return last && Number(last.to[0])
}

interface PastProps extends Pick<SideProps, 'session' | 'now'> {
  readonly isOpen: boolean
}

export function Past({ session, now, isOpen }: PastProps) {
  const { acts, news, picture } = now
  return (
    <details class="card past" open={isOpen}>
      <summary>Events</summary>
      {acts.length + news.length === 0 && (
        <p>
          No events yet.
          {now.place.faults === undefined && ' Click a server, client or link to inject a fault.'}
        </p>
      )}
      {acts.length > 0 && (
        <ul class="acts" aria-label="Your actions">
          {acts.map((act, k) => (
            <li key={k}>
              <time>{seconds(act.atMs)}</time> {actWords(act)}{' '}
              <button
                type="button"
                class="quiet"
                aria-label={`Undo: ${actWords(act)}`}
                onClick={() =>
                  session.goTo(
                    picture.atMs,
                    acts.filter((other) => other !== act),
                  )
                }
              >
                undo
              </button>
            </li>
          ))}
        </ul>
      )}
      {news.length > 0 && (
        <ol class="story" tabIndex={0} aria-label="Server logs, newest first">
          {news.map(({ atMs, who, text }, k) => (
            <li key={news.length - k}>
              <time>{seconds(atMs)}</time> <b>{who}</b> {text}
            </li>
          ))}
        </ol>
      )}
    </details>
  )
}
