/** The side panels outside the tour: cluster-wide controls, the user's actions and the resulting events. */
import { sceneModes, type Act, type Deed, type Picture, type SceneMode } from '@jwp/simulator/play'
import { missingRules, ruleNamed, type MissingRule } from '../plan/missing-rules.js'
import { defaultScene, inMode, type Scenario } from '../plan/scenario.js'
import { describeAct, isBroken } from '../plan/descriptions.js'
import { seconds } from './chosen-card.js'
import type { SessionState, Session } from './session.js'

interface SideProps {
  readonly session: Session
  readonly now: SessionState
  readonly act: (does: Deed, ...to: readonly string[]) => void
  readonly open: (scenario: Scenario, pace?: number) => void
}

const sizes = [1, 3, 7, 15, 30]
const rates = [0, 10, 50, 500]

/** The panel for a `jwp sim` replay, which is read-only. */
export function ReplayPanel({ now: { scenario } }: { readonly now: SessionState }) {
  return (
    <section class="card" aria-labelledby="whole">
      <h2 id="whole">Run {scenario.scene.seed} of the simulator</h2>
      <p>The seed determines the servers, clients and faults. When the faults end, the cluster must heal.</p>
      <p>
        <code>
          jwp sim --seed {scenario.scene.seed} --faults {scenario.faults} --trace
        </code>{' '}
        prints every step.
      </p>
      <a href="#seed=1">A simulated cluster for you to break</a>
    </section>
  )
}

export function ClusterPanel({ now, act, open }: SideProps) {
  const { picture, scenario } = now
  const isDark = picture.servers.every(({ state }) => state === 'dead')
  const rate = rateAt(picture.atMs, now.acts) ?? scenario.scene.messagesPerSecond
  const isCut = picture.lines.length > 0 || picture.apart.length > 0
  const restart = (more: Partial<Scenario>, servers = scenario.scene.servers): void =>
    open({
      ...scenario,
      step: undefined,
      atMs: undefined,
      ...more,
      scene: { ...(more.scene ?? scenario.scene), servers, acts: [] },
    })
  const missing = ruleNamed(scenario.without)
  const switchMode = (mode: SceneMode | undefined): void =>
    open({
      ...scenario,
      step: undefined,
      atMs: undefined,
      without: missing?.mode === mode ? scenario.without : undefined,
      scene: inMode({ ...scenario.scene, acts: now.acts }, mode),
    })
  const disable = (rule: MissingRule | undefined): void =>
    restart({
      without: rule?.name,
      scene: rule === undefined ? scenario.scene : inMode(scenario.scene, rule.mode),
    })
  const show = ({ name, mode, acts, pace }: MissingRule): void =>
    open(
      {
        scene: inMode({ ...defaultScene, messagesPerSecond: 20, acts }, mode),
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
        <button
          type="button"
          onClick={() =>
            restart({ without: undefined, scene: inMode(scenario.scene, undefined) }, defaultScene.servers)
          }
        >
          Reset
        </button>
      </div>
      <label>
        Messages per second
        <select onChange={(event) => act('traffic', event.currentTarget.value)}>
          {including(rates, rate).map((offered) => (
            <option key={offered} value={offered} selected={offered === rate}>
              {offered}
            </option>
          ))}
        </select>
      </label>
      <label>
        Servers
        <select onChange={(event) => restart({}, Number(event.currentTarget.value))}>
          {including(sizes, scenario.scene.servers).map((size) => (
            <option key={size} value={size} selected={size === scenario.scene.servers}>
              {size}
            </option>
          ))}
        </select>
      </label>
      <label class="wide">
        Mode
        <select
          value={scenario.scene.mode ?? 'default'}
          onChange={(event) => switchMode(sceneModes.find((mode) => mode === event.currentTarget.value))}
        >
          <option value="default">default: strict, one side of a partition waits</option>
          <option value="strict">--strict: commits also need two copies</option>
          <option value="available">--no-strict: available, both sides continue</option>
        </select>
      </label>
      <label class="wide">
        Disable a safety rule
        <select onChange={(event) => disable(ruleNamed(event.currentTarget.value))}>
          <option value="">none: unmodified code</option>
          {missingRules.map(({ name, rule, mode }) => (
            <option key={name} value={name} selected={name === scenario.without}>
              {mode === 'available' ? `Available mode: ${rule}` : rule}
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
const including = (offers: readonly number[], asked: number): number[] =>
  [...new Set([...offers, asked])].sort((a, b) => a - b)

/** The message rate set by the latest traffic action, if any. */
function rateAt(nowMs: number, acts: readonly Act[]): number | undefined {
  const last = acts.findLast(({ atMs, does }) => does === 'traffic' && atMs <= nowMs)
  return last && Number(last.to[0])
}

interface EventPanelProps extends Pick<SideProps, 'session' | 'now'> {
  readonly isOpen: boolean
}

export function EventPanel({ session, now, isOpen }: EventPanelProps) {
  const { acts, news, picture } = now
  return (
    <details class="card past" open={isOpen}>
      <summary>Events</summary>
      {acts.length + news.length === 0 && (
        <p>
          No events yet.
          {now.scenario.faults === undefined && ' Click a server, client or link to inject a fault.'}
        </p>
      )}
      {acts.length > 0 && (
        <ul class="acts" aria-label="Your actions">
          {acts.map((act, k) => (
            <li key={k}>
              <time>{seconds(act.atMs)}</time> {describeAct(act)}{' '}
              <button
                type="button"
                class="quiet"
                aria-label={`Undo: ${describeAct(act)}`}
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
