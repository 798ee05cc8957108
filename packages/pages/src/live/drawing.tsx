/** Draws the server tree. All animation is CSS, so that an idle page runs no script between updates. */
import type { SampledServer } from '@jwp/protocol'
import { useRef } from 'preact/hooks'
import { controlPoints } from '../tree/line-curve.js'
import { placeTree, type Spot } from '../tree/place-tree.js'
import { useSize, moveFocus } from '../tree/stage.js'
import { presentAndGone, type ClusterState } from './cluster-state.js'
import { labelOf } from './short-name.js'

interface DrawingProps {
  readonly cluster: ClusterState
  readonly chosen: string | undefined
  readonly choose: (name: string) => void
}

const margin = { top: 56, side: 24, bottom: 64 }
const fallenRow = 34
const fallenHeight = 70

export function Drawing({ cluster, chosen, choose }: DrawingProps) {
  const stage = useRef<HTMLDivElement>(null)
  const { width, height } = useSize(stage)
  const [present, departed] = presentAndGone(cluster)
  const spots = placeTree(
    present.map(({ id, parent }) => ({ id, parent })),
    { width, height: height - (departed.length > 0 ? fallenHeight : 0), margin },
  )
  const positions = new Map(present.map(({ id, name }) => [name, spots.get(id)!]))
  departed.forEach(({ name }, k) =>
    positions.set(name, { x: width / 2 + (k - (departed.length - 1) / 2) * 64, y: height - fallenRow }),
  )
  const byId = new Map(present.map((server) => [server.id, server]))
  const first = present[0]?.name
  const tabStop = chosen ?? first
  const names = [...present, ...departed].map(({ name }) => name)
  return (
    <div
      class="stage"
      ref={stage}
      role="group"
      aria-label="Server tree. Use the arrow keys to move between servers."
      onKeyDown={(event) => moveFocus(event, stage, positions)}
    >
      <svg width={width} height={height} aria-hidden="true">
        {present.flatMap((server) => {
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
            cluster.messagesPerSecond > 0 && server.role !== 'silent' && (
              <circle key={`pulse ${server.id}`} r="4" style={{ offsetPath: `path("${path}")` }} />
            ),
          ]
        })}
      </svg>
      {[...present, ...departed].map((server) => (
        <button
          key={server.name}
          type="button"
          class={`server ${classOf[server.role]}`}
          data-id={server.name}
          tabIndex={server.name === tabStop ? 0 : -1}
          aria-pressed={server.name === chosen}
          aria-label={describeServer(server, byId)}
          style={{ translate: placed(positions.get(server.name)) }}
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

function describeServer(
  { name, role, parent, clients }: SampledServer,
  byId: ReadonlyMap<string, SampledServer>,
): string {
  if (role === 'gone') return `Server ${name}, gone`
  if (role === 'silent') return `Server ${name}, unreachable`
  const position =
    role === 'root'
      ? 'the root'
      : role === 'orphan'
        ? 'looking for a parent'
        : `below ${byId.get(parent!)?.name ?? '?'}`
  return `Server ${name}, ${position}, ${clients} clients`
}

const placed = (spot: Spot | undefined): string =>
  spot === undefined ? '0 0' : `calc(${spot.x.toFixed(1)}px - 50%) calc(${spot.y.toFixed(1)}px - 50%)`

function pathOf(from: Spot, to: Spot): string {
  const [upper, lower] = controlPoints(from, to)
  const text = ({ x, y }: Spot): string => `${x.toFixed(1)} ${y.toFixed(1)}`
  return `M ${text(from)} C ${text(upper)}, ${text(lower)}, ${text(to)}`
}
