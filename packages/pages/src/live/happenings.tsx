/** What has happened to the tree, newest first, with how long it took to heal. */
import type { Happening } from './past.js'

interface HappeningsProps {
  readonly happenings: readonly Happening[]
  readonly mayAct: boolean
}

export function Happenings({ happenings, mayAct }: HappeningsProps) {
  return (
    <section class="card" aria-labelledby="happened">
      <h2 id="happened">Events</h2>
      {happenings.length === 0 ? (
        <>
          <p class="soft">No events since this page was opened.</p>
          <p>Click on a server {mayAct ? 'to kill it.' : 'for details.'}</p>
        </>
      ) : (
        <ol class="happenings" tabIndex={0} aria-labelledby="happened">
          {happenings.map(({ atMs, text, tookMs }, k) => (
            <li key={happenings.length - k}>
              <time>{new Date(atMs).toLocaleTimeString('en-GB')}</time> {text}
              {tookMs !== undefined && <b> after {tookMs.toLocaleString('en')} ms</b>}
            </li>
          ))}
        </ol>
      )}
    </section>
  )
}
