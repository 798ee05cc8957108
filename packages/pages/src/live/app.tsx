/** The live page: the tree as it is now. */
import { useEffect, useState } from 'preact/hooks'
import { Drawing } from './drawing.js'
import { Happenings } from './happenings.js'
import { pastWith, standingAndFallen, troubleIn, type Past } from './past.js'
import { ServerCard } from './server-card.js'
import { ServerTable } from './server-table.js'
import { shortName } from './short-name.js'
import { TokenForm } from './token-form.js'
import { Topics } from './topics.js'
import { followTree } from './tree-source.js'

/** Older than this the picture is called old. */
const oldMs = 3_500

export function App() {
  const [past, setPast] = useState<Past>()
  const [seenMs, setSeenMs] = useState(0)
  const [mayAct, setMayAct] = useState(false)
  const [refusal, setRefusal] = useState<string>()
  const [chosen, setChosen] = useState<string>()
  const nowMs = useSeconds()
  const follow = (): void => {
    setRefusal(undefined)
    void followTree({
      onChange: (change) => {
        setPast((past) => pastWith(past, change))
        setSeenMs(performance.now())
      },
      onMay: setMayAct,
      onRefused: setRefusal,
    })
  }
  useEffect(follow, [])
  if (refusal !== undefined) return <TokenForm refusal={refusal} again={follow} />
  if (past === undefined) return <p class="loading">Connecting to the cluster…</p>

  const [standing, fallen] = standingAndFallen(past)
  const { messagesPerSecond } = past
  const tree = { ...past.tree, servers: standing }
  const ageMs = Math.max(0, nowMs - seenMs)
  const trouble = troubleIn(tree)
  const clients = tree.servers.reduce((sum, server) => sum + server.clients, 0)
  const server = [...standing, ...fallen].find(({ name }) => name === chosen)
  return (
    <>
      <header>
        <h1>JWP</h1>
        <p class={`state ${trouble === undefined ? 'good' : 'open'}`} role="status">
          {trouble ?? 'Healthy: all servers are in one tree'}
        </p>
        <ul class="totals">
          <li>{counted(tree.servers.length, 'server')}</li>
          <li>{counted(clients, 'client')}</li>
          <li>{counted(tree.online, 'user')} online</li>
          <li>{counted(Math.round(messagesPerSecond), 'message')} per second</li>
          <li>{tree.clock === undefined ? 'no clock' : `clock ${tree.clock}`}</li>
          {tree.members && <li>strict, members {tree.members.join(', ')}</li>}
        </ul>
        <p class={`age ${ageMs > oldMs ? 'old' : ''}`}>seen {Math.round(ageMs / 1_000)} s ago</p>
      </header>
      {ageMs > 2 * oldMs && <Elsewhere servers={tree.servers} />}
      <main>
        <div>
          <Drawing past={past} chosen={server?.name} choose={setChosen} />
          <ul class="legend" aria-label="Legend">
            <li class="down">messages</li>
            <li class="figure">connected clients</li>
          </ul>
        </div>
        <aside>
          {server !== undefined && (
            <ServerCard server={server} tree={tree} mayAct={mayAct} close={() => setChosen(undefined)} />
          )}
          <Happenings happenings={past.happenings} mayAct={mayAct} />
          {tree.topics !== undefined && tree.topics.length > 0 && <Topics topics={tree.topics} />}
        </aside>
      </main>
      <ServerTable tree={tree} choose={setChosen} />
      <footer>
        <a href="play">Playground: break a simulated cluster</a>
      </footer>
    </>
  )
}

/** The server of this page may be dead, and others alive. */
function Elsewhere({ servers }: { readonly servers: Past['tree']['servers'] }) {
  const others = servers.filter(({ place, role }) => role !== 'silent' && place !== location.host)
  return (
    <p class="card elsewhere" role="alert">
      The server that served this page is unreachable. Try another:{' '}
      {others.slice(0, 5).map(({ id, name, place }) => (
        <a key={id} href={`${location.protocol}//${place}/tree`}>
          {shortName(name)}
        </a>
      ))}
    </p>
  )
}

export const counted = (count: number, what: string): string =>
  `${count.toLocaleString('en')} ${what}${count === 1 ? '' : 's'}`

/** `performance.now()`, once a second. */
function useSeconds(): number {
  const [nowMs, setNowMs] = useState(performance.now())
  useEffect(() => {
    const timer = setInterval(() => setNowMs(performance.now()), 1_000)
    return () => clearInterval(timer)
  }, [])
  return nowMs
}
