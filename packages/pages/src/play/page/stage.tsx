/** The cluster diagram: links and messages on a canvas, with servers and clients as buttons above it. */
import type { SeenClient, SeenServer } from '@jwp/simulator/play'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import { glide } from '../../tree/glide.js'
import { pointOn } from '../../tree/line-curve.js'
import type { Spot } from '../../tree/place-tree.js'
import { describeClient, describeServer } from '../plan/descriptions.js'
import { arrange, clockId, type Arrangement, type DrawnLine } from './arrange.js'
import { DisplayClock } from './display-clock.js'
import { useSize, moveFocus } from '../../tree/stage.js'
import { coloursOf, paint } from './paint.js'
import type { SessionState, Session } from './session.js'

/** The user's selection: a server, a client (`person`) or a link (`line`). */
export type Chosen =
  | { readonly kind: 'server' | 'person'; readonly name: string }
  | { readonly kind: 'line'; readonly name: string; readonly from: string; readonly to: string }

interface StageProps {
  readonly session: Session
  readonly now: SessionState
  readonly chosen: Chosen | undefined
  readonly choose: (chosen: Chosen, spot: Spot, isRight: boolean) => void
  /** Names of the nodes that the tour highlights. */
  readonly pointedAt: readonly string[]
}

const lineId = ({ from, to }: Pick<DrawnLine, 'from' | 'to'>): string => `${from}-${to}`

export function Stage({ session, now, chosen, choose, pointedAt }: StageProps) {
  const stage = useRef<HTMLDivElement>(null)
  const canvas = useRef<HTMLCanvasElement>(null)
  const { width, height } = useSize(stage)
  const { picture } = now
  const shape = JSON.stringify([
    picture.servers.map(shapeOf),
    picture.clients.map(placeOf),
    picture.lines,
    picture.apart,
  ])
  const arrangement = useMemo(() => arrange(picture, width, height), [shape, width, height, picture.hasClock])
  useDrawing(session, now, arrangement, stage, canvas, width, height)

  const lines = arrangement.lines.filter(({ kind }) => kind !== 'person')
  const [focused, setFocused] = useState('a')
  const places = new Map(arrangement.spots)
  places.delete(clockId)
  for (const line of lines) places.set(lineId(line), middleOf(line, arrangement))
  const tabStop = places.has(focused) ? focused : 'a'
  const common = (id: string, what: Chosen) => ({
    'data-id': id,
    tabIndex: id === tabStop ? 0 : -1,
    'aria-pressed': chosen?.name === id,
    onFocus: () => setFocused(id),
    onClick: () => {
      const spot = places.get(id) ?? { x: 0, y: 0 }
      choose(what, spot, spot.x > width / 2)
    },
  })

  return (
    <div
      class="stage"
      ref={stage}
      role="group"
      aria-busy={now.isCatchingUp}
      aria-label="Cluster diagram. Use the arrow keys to move between elements."
      onKeyDown={(event) => moveFocus(event, stage, places)}
    >
      <canvas ref={canvas} aria-hidden="true" />
      <div class={`clock ${picture.hasClock ? '' : 'dead'}`} data-id={clockId}>
        <span>clock</span>
      </div>
      {lines.map((line) => (
        <button
          key={lineId(line)}
          type="button"
          class="line"
          aria-label={`Link between ${line.from} and ${line.to}${line.is === 'open' ? '' : `, ${line.is}`}`}
          {...common(lineId(line), { kind: 'line', name: lineId(line), from: line.from, to: line.to })}
        />
      ))}
      {picture.servers.map((server) => (
        <button
          key={server.name}
          type="button"
          class={`server ${server.state} ${pointedAt.includes(server.name) ? 'pointed' : ''}`}
          aria-label={describeServer(server)}
          {...common(server.name, { kind: 'server', name: server.name })}
        >
          <b>{server.name}</b>
          <small>{server.state === 'dead' ? 'dead' : server.applied}</small>
        </button>
      ))}
      {picture.clients.map((client) => (
        <button
          key={client.name}
          type="button"
          class={`person ${client.isLoggedIn ? '' : 'away'} ${client.isReading ? '' : 'deaf'} ${pointedAt.includes(client.name) ? 'pointed' : ''}`}
          aria-label={describeClient(client)}
          {...common(client.name, { kind: 'person', name: client.name })}
        >
          {client.name}
        </button>
      ))}
    </div>
  )
}

const shapeOf = ({ name, state, parent }: SeenServer): string[] => [name, state, parent ?? '']
const placeOf = ({ server, isLoggedIn }: SeenClient): string => `${server ?? ''} ${isLoggedIn}`

function middleOf({ from, to }: DrawnLine, { spots }: Arrangement): Spot {
  return pointOn(spots.get(from) ?? { x: 0, y: 0 }, spots.get(to) ?? { x: 0, y: 0 }, 0.5)
}

/** Redraws the canvas on every animation frame, outside Preact's rendering. */
function useDrawing(
  session: Session,
  now: SessionState,
  arrangement: Arrangement,
  stage: { readonly current: HTMLElement | null },
  canvas: { readonly current: HTMLCanvasElement | null },
  width: number,
  height: number,
): void {
  const latest = useRef({ now, arrangement })
  latest.current = { now, arrangement }
  useEffect(() => {
    const sheet = canvas.current
    const context = sheet?.getContext('2d')
    if (!sheet || !context || stage.current === null) return
    const density = devicePixelRatio
    sheet.width = Math.round(width * density)
    sheet.height = Math.round(height * density)
    const still = matchMedia('(prefers-reduced-motion: reduce)')
    const dark = matchMedia('(prefers-color-scheme: dark)')
    let colours = coloursOf(stage.current)
    const updateColours = (): void => {
      if (stage.current !== null) colours = coloursOf(stage.current)
    }
    dark.addEventListener('change', updateColours)
    const clock = new DisplayClock()
    let spots: ReadonlyMap<string, Spot> = latest.current.arrangement.spots
    let lastMs = performance.now()
    let frame = requestAnimationFrame(function draw(nowMs) {
      const { now, arrangement } = latest.current
      const forMs = Math.max(0, nowMs - lastMs)
      lastMs = nowMs
      spots = glide(spots, arrangement.spots, still.matches ? Infinity : forMs)
      const shownMs = clock.advance(
        forMs,
        session.picture?.atMs ?? 0,
        now.isRunning && !now.isCatchingUp ? now.pace : 0,
      )
      context.setTransform(density, 0, 0, density, 0, 0)
      context.clearRect(0, 0, width, height)
      paint(context, colours, {
        arrangement,
        spots,
        dots: session.dots.at(shownMs, nowMs),
        isStill: still.matches,
      })
      for (const element of stage.current?.querySelectorAll<HTMLElement>('[data-id]') ?? [])
        moveTo(element, spots, arrangement)
      frame = requestAnimationFrame(draw)
    })
    return () => {
      cancelAnimationFrame(frame)
      dark.removeEventListener('change', updateColours)
    }
  }, [width, height, session])
}

function moveTo(element: HTMLElement, spots: ReadonlyMap<string, Spot>, { scale }: Arrangement): void {
  const id = element.dataset['id']!
  const [from, to] = id.split('-')
  const ends = to === undefined ? undefined : [spots.get(from!), spots.get(to)]
  const spot = ends === undefined ? spots.get(id) : ends[0] && ends[1] && pointOn(ends[0], ends[1], 0.5)
  if (spot === undefined) return
  const size = to === undefined ? scale : 1
  element.style.transform = `translate(${spot.x.toFixed(1)}px, ${spot.y.toFixed(1)}px) translate(-50%, -50%) scale(${size.toFixed(2)})`
}
