/** The playground: a simulated cluster into which the user injects faults. */
import type { Deed } from '@jwp/simulator/play'
import { useEffect, useState } from 'preact/hooks'
import type { Spot } from '../../tree/place-tree.js'
import { urlOf, parseUrl } from '../plan/address.js'
import type { Scenario } from '../plan/scenario.js'
import { scenarioOfStep, tour, tourStateOf } from '../plan/tour.js'
import { ChosenCard } from './chosen-card.js'
import { Lamps } from './lamps.js'
import type { SessionState, Session } from './session.js'
import { ReplayPanel, EventPanel, ClusterPanel } from './side.js'
import { Stage, type Chosen } from './stage.js'
import { TimeBar } from './time-bar.js'
import { TourCard } from './tour-card.js'

export function App({ session }: { readonly session: Session }) {
  const [now, setNow] = useState<SessionState | undefined>(session.now)
  const [chosen, setChosen] = useState<{
    readonly what: Chosen
    readonly spot: Spot
    readonly isRight: boolean
  }>()
  const [trouble, setTrouble] = useState<readonly string[]>([])
  const open = (
    scenario: Scenario,
    pace = scenario.step === undefined ? undefined : tour[scenario.step - 1]?.pace,
  ): void => {
    setChosen(undefined)
    session.open(scenario, pace)
  }
  useEffect(() => {
    const follow = (): void => {
      const { scenario, trouble } = parseUrl(location.hash)
      setTrouble(trouble)
      open(location.hash === '' ? scenarioOfStep(1) : scenario)
    }
    addEventListener('hashchange', follow)
    const unsubscribe = session.subscribe(() => setNow(session.now))
    follow()
    return () => {
      removeEventListener('hashchange', follow)
      unsubscribe()
    }
  }, [session])
  useAddress(now)
  if (now === undefined) return <p class="loading">Starting servers…</p>

  const { step } = now.scenario
  const act = (does: Deed, ...to: readonly string[]): void => {
    session.act(does, ...to)
    if (!now.isRunning) session.run(true)
  }
  const close = (): void => {
    session.lookAt(undefined)
    setChosen(undefined)
    document.querySelector<HTMLElement>(`[data-id="${chosen?.what.name}"]`)?.focus()
  }
  const task = step === undefined ? undefined : tourStateOf(tour[step - 1]!, now.acts, now.picture).task
  return (
    <>
      <header>
        <h1>JWP playground</h1>
        <Lamps picture={now.picture} />
      </header>
      <main>
        <div class="play">
          <Stage
            session={session}
            now={now}
            chosen={chosen?.what}
            pointedAt={task?.to ?? []}
            choose={(what, spot, isRight) => {
              session.lookAt(what.kind === 'server' ? what.name : undefined)
              setChosen({ what, spot, isRight })
            }}
          />
          {chosen !== undefined && (
            <ChosenCard
              now={now}
              chosen={chosen.what}
              spot={chosen.spot}
              isRight={chosen.isRight}
              act={act}
              close={close}
            />
          )}
          <Legend />
        </div>
        <aside>
          {trouble.map((text) => (
            <p key={text} class="card trouble" role="alert">
              Problem in this URL: {text}.
            </p>
          ))}
          {step !== undefined && (
            <TourCard
              now={now}
              step={step}
              act={act}
              goTo={(next) => open(scenarioOfStep(next))}
              leave={() => open({ ...now.scenario, step: undefined })}
            />
          )}
          {now.scenario.faults !== undefined && <ReplayPanel now={now} />}
          {now.scenario.faults === undefined && (step === undefined || step === tour.length) && (
            <ClusterPanel session={session} now={now} act={act} open={open} />
          )}
          <EventPanel session={session} now={now} isOpen={step === undefined || step === tour.length} />
          {step === undefined && (
            <p>
              <a href="#tour=1">Take the tour</a>
            </p>
          )}
        </aside>
      </main>
      <TimeBar session={session} now={now} />
    </>
  )
}

/** Keeps the user's actions in the URL, so that the run can be shared at any time. */
function useAddress(now: SessionState | undefined): void {
  const isCatchingUp = now?.isCatchingUp
  const address =
    now &&
    urlOf({
      ...now.scenario,
      scene: { ...now.scenario.scene, acts: now.acts },
      atMs: now.isRunning ? undefined : now.picture.atMs,
    })
  useEffect(() => {
    if (address !== undefined && !isCatchingUp) history.replaceState(null, '', address)
  }, [address, isCatchingUp])
}

function Legend() {
  return (
    <ul class="legend" aria-label="Legend">
      <li class="up">publish, towards the root</li>
      <li class="clock-ink">timestamp request</li>
      <li class="down">delivery</li>
      <li class="copy">acknowledgement</li>
      <li class="talk">join request</li>
      <li class="figure">messages delivered</li>
    </ul>
  )
}
