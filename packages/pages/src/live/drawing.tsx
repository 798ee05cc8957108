/** Draws the server tree. All animation is CSS, so that an idle page runs no script between updates. */
import type { SampledServer } from '@jwp/protocol'
import { useRef } from 'preact/hooks'
import { bend } from '../tree/line-curve.js'
import { placeTree, type Spot } from '../tree/place-tree.js'
import { useSize, walk } from '../tree/stage.js'
import { standingAndFallen, type Past } from './past.js'
import { labelOf } from './short-name.js'

interface DrawingProps {
  readonly past: Past
  readonly chosen: string | undefined
  readonly choose: (name: string) => void
}

const margin = { top: 56, side: 24, bottom: 64 }
const fallenRow = 34
const fallenHeight = 70

export function Drawing({ past, chosen, choose }: DrawingProps) {
  const stage = useRef<HTMLDivElement>(null)
  const { width, height } = useSize(stage)
  const [standing, fallen] = standingAndFallen(past)
  const spots = placeTree(
    standing.map(({ id, parent }) => ({ id, parent })),
    { width, height: height - (fallen.length > 0 ? fallenHeight : 0), margin },
  )
  const places = new Map(standing.map(({ id, name }) => [name, spots.get(id)!]))
  fallen.forEach(({ name }, k) =>
    places.set(name, { x: width / 2 + (k - (fallen.length - 1) / 2) * 64, y: height - fallenRow }),
  )
  const byId = new Map(standing.map((server) => [server.id, server]))
  const first = standing[0]?.name
  const tabStop = chosen ?? first
  const names = [...standing, ...fallen].map(({ name }) => name)
  return (
    <div
      class="stage"
      ref={stage}
      role="group"
      aria-label="Server tree. Use the arrow keys to move between servers."
      onKeyDown={(event) => walk(event, stage, places)}
    >
      <svg width={width} height={height} aria-hidden="true">
        {standing.flatMap((server) => {
          const parent = server.parent === undefined ? undefined : byId.get(server.parent)
          if (parent === undefined) return []
          const path = pathOf(spots.get(parent.id)!, spots.get(server.id)!)
          return [
            <path
              key={server.id}
              class={server.role === 'silent' ? 'lost' : ''}
              d={path}
              style={{ d: `path("${path}")` }}
            />,
            past.messagesPerSecond > 0 && server.role !== 'silent' && (
              <circle key={`pulse ${server.id}`} r="4" style={{ offsetPath: `path("${path}")` }} />
            ),
          ]
        })}
      </svg>
      {[...standing, ...fallen].map((server) => (
        <button
          key={server.name}
          type="button"
          class={`server ${classOf[server.role]}`}
          data-id={server.name}
          tabIndex={server.name === tabStop ? 0 : -1}
          aria-pressed={server.name === chosen}
          aria-label={wordsOf(server, byId)}
          style={{ translate: placed(places.get(server.name)) }}
          onClick={() => choose(server.name)}
        >
          <b class={labelOf(server.name, names).length > 4 ? 'long' : ''}>{labelOf(server.name, names)}</b>
          <small>
            {server.role === 'gone' ? 'gone' : server.role === 'silent' ? 'silent' : server.clients}
          </small>
        </button>
      ))}
    </div>
  )
}

const classOf = { root: 'root', child: '', orphan: 'orphan', silent: 'paused', gone: 'dead' } as const

function wordsOf(
  { name, role, parent, clients }: SampledServer,
  byId: ReadonlyMap<string, SampledServer>,
): string {
  if (role === 'gone') return `Server ${name}, gone`
  if (role === 'silent') return `Server ${name}, unreachable`
  const place =
    role === 'root'
      ? 'the root'
      : role === 'orphan'
        ? 'looking for a parent'
        : `below ${byId.get(parent!)?.name ?? '?'}`
  return `Server ${name}, ${place}, ${clients} clients`
}

const placed = (spot: Spot | undefined): string =>
  spot === undefined ? '0 0' : `calc(${spot.x.toFixed(1)}px - 50%) calc(${spot.y.toFixed(1)}px - 50%)`

function pathOf(from: Spot, to: Spot): string {
  const [upper, lower] = bend(from, to)
  const text = ({ x, y }: Spot): string => `${x.toFixed(1)} ${y.toFixed(1)}`
  return `M ${text(from)} C ${text(upper)}, ${text(lower)}, ${text(to)}`
}
