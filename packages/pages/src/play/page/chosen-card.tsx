/** The pop-up card with details and actions for the selected server, client or link. */
import { serverNameAt, type Deed, type Picture, type SeenClient, type SeenServer } from '@jwp/simulator/play'
import { useEffect, useRef } from 'preact/hooks'
import type { Spot } from '../../tree/place-tree.js'
import { describeClient, describeServer } from '../plan/descriptions.js'
import type { SessionState } from './session.js'
import type { Chosen } from './stage.js'

interface CardProps {
  readonly now: SessionState
  readonly chosen: Chosen
  readonly spot: Spot
  /** Whether the selection is in the right half, so that the card opens to its left. */
  readonly isRight: boolean
  readonly act: (does: Deed, ...to: readonly string[]) => void
  readonly close: () => void
}

type Action = readonly [label: string, does: Deed, ...to: string[]]

export function ChosenCard({ now, chosen, spot, isRight, act, close }: CardProps) {
  const card = useRef<HTMLDivElement>(null)
  useEffect(() => {
    card.current?.querySelector('button')?.focus({ preventScroll: true })
  }, [chosen.name])
  const { picture } = now
  const server = picture.servers.find(({ name }) => chosen.kind === 'server' && name === chosen.name)
  const person = picture.clients.find(({ name }) => chosen.kind === 'person' && name === chosen.name)
  const title =
    server !== undefined
      ? describeServer(server)
      : person !== undefined
        ? describeClient(person)
        : chosen.kind === 'line'
          ? `Link between ${chosen.from} and ${chosen.to}`
          : ''
  // A `jwp sim` replay gets its faults from the seed, and offers no actions.
  const actions = now.scenario.faults === undefined ? actionsFor(chosen, server, person, picture) : []
  return (
    <div
      class={`card chosen ${isRight ? 'left' : ''}`}
      ref={card}
      role="dialog"
      aria-label={title}
      style={{ '--x': `${spot.x}px`, '--y': `${spot.y}px` }}
      onKeyDown={(event) => {
        if (event.key === 'Escape') close()
      }}
    >
      <p class="title">{title}.</p>
      <div class="offers">
        {actions.map(([label, does, ...to]) => (
          <button
            key={label}
            type="button"
            onClick={() => {
              act(does, ...to)
              if (does !== 'publish') close()
            }}
          >
            {label}
          </button>
        ))}
        <button type="button" class="quiet" onClick={close}>
          Close
        </button>
      </div>
      {server !== undefined && now.closer?.name === server.name && <ServerDetails now={now} />}
      {person !== undefined && (
        <p class="closer">
          Published {person.published}, with {person.unacknowledged} awaiting acknowledgement.
        </p>
      )}
    </div>
  )
}

function actionsFor(
  chosen: Chosen,
  server: SeenServer | undefined,
  person: SeenClient | undefined,
  picture: Picture,
): Action[] {
  if (server !== undefined) {
    const { name, state } = server
    if (state === 'dead')
      return [
        ['Restart', 'start', name],
        ['Restart with an empty disk', 'replace', name],
      ]
    return [
      ['Kill', 'kill', name],
      state === 'paused' ? ['Resume', 'wake', name] : ['Pause', 'pause', name],
      ['Partition its subtree', 'part', name],
      ['Add a child server', 'add', serverNameAt(picture.servers.length), name],
    ]
  }
  if (person !== undefined) {
    const { name, isReading } = person
    return [
      ['Publish a message', 'publish', name],
      isReading ? ['Stop reading', 'ignore', name] : ['Resume reading', 'read', name],
      ['Move to another server', 'move', name],
    ]
  }
  if (chosen.kind !== 'line') return []
  const { from, to } = chosen
  const isUsual = !picture.lines.some(
    (line) => [from, to].includes(line.from) && [from, to].includes(line.to),
  )
  return isUsual
    ? [
        ['Cut', 'cut', from, to],
        [`Drop traffic from ${from} to ${to}`, 'mute', from, to],
        [`Drop traffic from ${to} to ${from}`, 'mute', to, from],
        ['Multiply latency by ten', 'slow', from, to],
      ]
    : [['Mend', 'mend', from, to]]
}

/** A server's log indexes, ancestors, heirs and recent protocol messages. */
function ServerDetails({ now: { closer } }: { readonly now: SessionState }) {
  if (closer === undefined) return null
  const { committed, last, applied, pending, above, heirs, story } = closer
  return (
    <div class="closer">
      <p>
        Log index: appended {last}, committed {committed} and delivered {applied}.{' '}
        {pending > 0 && `${pending} pending. `}
        {above.length > 0 && `Ancestors: ${above.join(', ')}. `}
        {heirs.length > 0 && `Heirs: ${heirs.join(', ')}.`}
      </p>
      {story.length > 0 && (
        <ol class="story" tabIndex={0} aria-label="Messages sent and received, newest first">
          {story.toReversed().map(({ atMs, text }, k) => (
            <li key={story.length - k}>
              <time>{seconds(atMs)}</time> {text}
            </li>
          ))}
        </ol>
      )}
    </div>
  )
}

export const seconds = (ms: number): string => `${(ms / 1_000).toFixed(2)} s`
