/** What has happened to the tree, newest first, with how long it took to heal. */
import type { ClusterEvent } from './cluster-state.js'

interface EventListProps {
  readonly events: readonly ClusterEvent[]
  readonly mayAct: boolean
}

export function EventList({ events, mayAct }: EventListProps) {
  return (
    <section class="card" aria-labelledby="happened">
      <h2 id="happened">Events</h2>
      {events.length === 0 ? (
        <>
          <p class="soft">No events since this page was opened.</p>
          <p>Click on a server {mayAct ? 'to kill it.' : 'for details.'}</p>
        </>
      ) : (
        <ol class="happenings" tabIndex={0} aria-labelledby="happened">
          {events.map(({ atMs, text, tookMs }, k) => (
            <li key={events.length - k}>
              <time>{new Date(atMs).toLocaleTimeString('en-GB')}</time> {text}
              {tookMs !== undefined && <b> after {tookMs.toLocaleString('en')} ms</b>}
            </li>
          ))}
        </ol>
      )}
    </section>
  )
}
