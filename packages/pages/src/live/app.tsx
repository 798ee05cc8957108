/** The live page: a header, and the view that the URL names. */
import { useEffect, useMemo, useState } from 'preact/hooks'
import { ClientsView } from './clients/clients-view.js'
import { GroupsView } from './groups/groups-view.js'
import { Header, titles } from './header.js'
import { OperatorGate } from './operator/operator-gate.js'
import { routeOf, type Route } from './route.js'
import { ServersView } from './servers-view.js'
import { TokenForm } from './token-form.js'
import { TopicsView } from './topics/topics-view.js'
import { useTree, type FollowedTree } from './use-tree.js'

const operatorViews = { clients: ClientsView, topics: TopicsView, groups: GroupsView }

export function App() {
  const route = useRoute()
  const tree = useTree()
  useEffect(() => {
    document.title = `JWP: ${titles[route.view]}`
  }, [route.view])
  const View = route.view === 'servers' ? undefined : operatorViews[route.view]
  // Memoise the element, so that changes of the tree do not re-render long lists.
  const view = useMemo(() => View && <View route={route} />, [route])
  return (
    <>
      <Header view={route.view} cluster={tree.cluster} seenMs={tree.seenMs} />
      <main>
        {view === undefined ? (
          <Servers route={route} tree={tree} />
        ) : (
          <OperatorGate onLogin={() => tree.refusal !== undefined && tree.follow()}>{view}</OperatorGate>
        )}
      </main>
      <footer>
        <a href="play">Playground: break a simulated cluster</a>
      </footer>
    </>
  )
}

function Servers({ route, tree }: { readonly route: Route; readonly tree: FollowedTree }) {
  if (tree.refusal !== undefined) return <TokenForm refusal={tree.refusal} again={tree.follow} />
  if (tree.cluster === undefined) return <p class="loading">Connecting to the cluster…</p>
  return <ServersView route={route} cluster={tree.cluster} mayAct={tree.mayAct} />
}

function useRoute(): Route {
  const [hash, setHash] = useState(location.hash)
  useEffect(() => {
    const update = (): void => setHash(location.hash)
    addEventListener('hashchange', update)
    update()
    return () => removeEventListener('hashchange', update)
  }, [])
  return useMemo(() => routeOf(hash), [hash])
}
