/** The tree of servers as it is now. */
import { BusyTopics } from './busy-topics.js'
import { Drawing } from './drawing.js'
import { Happenings } from './happenings.js'
import { standingAndFallen, type Past } from './past.js'
import { changed, type Route } from './route.js'
import { ServerCard } from './server-card.js'
import { ServerTable } from './server-table.js'

interface ServersViewProps {
  readonly route: Route
  readonly past: Past
  readonly mayAct: boolean
}

export function ServersView({ route, past, mayAct }: ServersViewProps) {
  const [standing, fallen] = standingAndFallen(past)
  const tree = { ...past.tree, servers: standing }
  const server = [...standing, ...fallen].find(({ name }) => name === route.params['server'])
  const choose = (name: string | undefined): void => location.assign(changed(route, { server: name }))
  return (
    <>
      <div class="cluster">
        <div>
          <Drawing past={past} chosen={server?.name} choose={choose} />
          <ul class="legend" aria-label="Legend">
            <li class="down">messages</li>
            <li class="figure">connected clients</li>
          </ul>
        </div>
        <aside>
          {server !== undefined && (
            <ServerCard server={server} tree={tree} mayAct={mayAct} close={() => choose(undefined)} />
          )}
          <Happenings happenings={past.happenings} mayAct={mayAct} />
          {tree.topics !== undefined && tree.topics.length > 0 && <BusyTopics topics={tree.topics} />}
        </aside>
      </div>
      <ServerTable tree={tree} choose={choose} />
    </>
  )
}
