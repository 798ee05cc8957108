/** The tree of servers as it is now. */
import { BusyTopics } from './busy-topics.js'
import { Drawing } from './drawing.js'
import { EventList } from './event-list.js'
import { presentAndGone, type ClusterState } from './cluster-state.js'
import { changed, type Route } from './route.js'
import { ServerCard } from './server-card.js'
import { ServerTable } from './server-table.js'

interface ServersViewProps {
  readonly route: Route
  readonly cluster: ClusterState
  readonly mayAct: boolean
}

export function ServersView({ route, cluster, mayAct }: ServersViewProps) {
  const [present, departed] = presentAndGone(cluster)
  const tree = { ...cluster.tree, servers: present }
  const server = [...present, ...departed].find(({ name }) => name === route.params['server'])
  const choose = (name: string | undefined): void => location.assign(changed(route, { server: name }))
  return (
    <>
      <div class="cluster">
        <div>
          <Drawing cluster={cluster} chosen={server?.name} choose={choose} />
          <ul class="legend" aria-label="Legend">
            <li class="down">messages</li>
            <li class="figure">connected clients</li>
          </ul>
        </div>
        <aside>
          {server !== undefined && (
            <ServerCard server={server} tree={tree} mayAct={mayAct} close={() => choose(undefined)} />
          )}
          <EventList events={cluster.events} mayAct={mayAct} />
          {tree.topics !== undefined && tree.topics.length > 0 && <BusyTopics topics={tree.topics} />}
        </aside>
      </div>
      <ServerTable tree={tree} choose={choose} />
    </>
  )
}
