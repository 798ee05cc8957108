/** The navigation, and the cluster's health and totals. */
import { useEffect, useState } from 'preact/hooks'
import { counted } from './format.js'
import { presentAndGone, troubleIn, type ClusterState } from './cluster-state.js'
import { hashOf, views, type View } from './route.js'
import { shortName } from './short-name.js'

export const titles = { servers: 'Servers', clients: 'Clients', topics: 'Topics', groups: 'Groups' }

/** A sample older than this is marked as stale. */
const oldMs = 3_500

interface HeaderProps {
  readonly view: View
  readonly cluster: ClusterState | undefined
  readonly seenMs: number
}

export function Header({ view, cluster, seenMs }: HeaderProps) {
  const ageMs = Math.max(0, useSeconds() - seenMs)
  return (
    <header>
      <h1>JWP</h1>
      <nav aria-label="Views">
        {views.map((each) => (
          <a key={each} href={hashOf(each)} aria-current={each === view ? 'page' : undefined}>
            {titles[each]}
          </a>
        ))}
      </nav>
      {cluster !== undefined && <Health cluster={cluster} ageMs={ageMs} />}
    </header>
  )
}

function Health({ cluster, ageMs }: { readonly cluster: ClusterState; readonly ageMs: number }) {
  const tree = { ...cluster.tree, servers: presentAndGone(cluster)[0] }
  const isOutdated = ageMs > 2 * oldMs
  const trouble = isOutdated ? 'Unknown: this picture is out of date' : troubleIn(tree)
  const clients = tree.servers.reduce((sum, server) => sum + server.clients, 0)
  return (
    <>
      <p class={`state ${trouble === undefined ? 'good' : 'open'}`} role="status">
        {trouble ?? 'Healthy: all servers are in one tree'}
      </p>
      <p class={`age ${ageMs > oldMs ? 'old' : ''}`}>seen {Math.round(ageMs / 1_000)} s ago</p>
      <ul class="totals">
        <li>{counted(tree.servers.length, 'server')}</li>
        <li>{counted(clients, 'client')}</li>
        <li>{counted(tree.online, 'user')} online</li>
        <li>{counted(Math.round(cluster.messagesPerSecond), 'message')} per second</li>
        <li>{tree.clock === undefined ? 'no clock' : `clock ${tree.clock}`}</li>
        {tree.members && <li>strict, members {tree.members.join(', ')}</li>}
      </ul>
      {isOutdated && <Elsewhere servers={tree.servers} />}
    </>
  )
}

/** Links to the other servers' pages, for when this page's server is unreachable. */
function Elsewhere({ servers }: { readonly servers: ClusterState['tree']['servers'] }) {
  const others = servers.filter(({ place, role }) => role !== 'silent' && place !== location.host)
  return (
    <p class="card elsewhere" role="alert">
      The server that served this page does not answer. The page keeps trying; without a proxy, open another:{' '}
      {others.slice(0, 5).map(({ id, name, place }) => (
        <a key={id} href={`${location.protocol}//${place}/tree${location.hash}`}>
          {shortName(name)}
        </a>
      ))}
    </p>
  )
}

/** Returns `performance.now()`, and re-renders once a second. */
function useSeconds(): number {
  const [nowMs, setNowMs] = useState(performance.now())
  useEffect(() => {
    const timer = setInterval(() => setNowMs(performance.now()), 1_000)
    return () => clearInterval(timer)
  }, [])
  return nowMs
}
