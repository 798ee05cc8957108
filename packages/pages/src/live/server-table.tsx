/** A table of all servers with their figures. It is also the accessible alternative to the drawing. */
import type { SampledServer, TreeSample } from '@jwp/protocol'
import { shortName } from './short-name.js'

interface ServerTableProps {
  readonly tree: TreeSample
  readonly choose: (name: string) => void
}

export function ServerTable({ tree, choose }: ServerTableProps) {
  const names = new Map(tree.servers.map(({ id, name }) => [id, shortName(name)]))
  const answering = tree.servers.filter(({ role }) => role !== 'silent')
  const high = Math.max(0, ...answering.map(({ last }) => last))
  const low = Math.min(high, ...answering.map(({ stable }) => stable))
  const servers = [...tree.servers].sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }))
  return (
    <div class="table" tabIndex={0} role="region" aria-label="All servers">
      <table>
        <thead>
          <tr>
            <th scope="col">Server</th>
            <th scope="col">Position</th>
            <th scope="col">Clients</th>
            <th scope="col">Log index: appended, committed, stable</th>
            <th scope="col">Pending</th>
            <th scope="col">Latency to parent</th>
          </tr>
        </thead>
        <tbody>
          {servers.map((server) => (
            <tr key={server.id} class={server.role}>
              <th scope="row">
                <button type="button" class="quiet" onClick={() => choose(server.name)}>
                  {shortName(server.name)}
                </button>
              </th>
              <td>{positionOf(server, names)}</td>
              {server.role === 'silent' ? (
                <td colSpan={4}>{server.trouble}</td>
              ) : (
                <>
                  <td>{server.clients}</td>
                  <td>
                    <Progress server={server} low={low} high={high} />
                  </td>
                  <td>{server.waiting}</td>
                  <td>{server.latencyMs === undefined ? '–' : `${server.latencyMs} ms`}</td>
                </>
              )}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  )
}

function positionOf({ role, parent, trouble }: SampledServer, names: ReadonlyMap<string, string>): string {
  const place = {
    root: 'root',
    orphan: 'looking for a parent',
    silent: 'silent',
    gone: 'gone',
    child: `below ${names.get(parent ?? '') ?? '?'}`,
  }[role]
  return trouble === undefined || role === 'silent' ? place : `${place}, ${trouble}`
}

/** Bars for the appended, committed and stable indexes, scaled to the range across all servers. */
function Progress({
  server,
  low,
  high,
}: {
  readonly server: SampledServer
  readonly low: number
  readonly high: number
}) {
  const { last, committed, stable } = server
  const share = (index: number): string =>
    `${high === low ? 100 : Math.round((100 * (index - low)) / (high - low))}%`
  return (
    <>
      <span class="progress" aria-hidden="true">
        <i class="last" style={{ width: share(last) }} />
        <i class="committed" style={{ width: share(committed) }} />
        <i class="stable" style={{ width: share(stable) }} />
      </span>
      <span>{[last, committed, stable].map((index) => index.toLocaleString('en')).join(' · ')}</span>
    </>
  )
}
