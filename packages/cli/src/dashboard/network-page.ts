/** Serves the live page for a local cluster, with controls to kill, pause, resume and restart its servers. */
import type { SampledServer, ServerId, TreeSample } from '@jwp/protocol'
import { openLocalPage, sampleOf, type LocalPage } from '@jwp/server'
import type { LocalNetwork } from '../network/local-network.js'
import type { ServerPlan } from '../network/network-plan.js'
import type { NetworkWatch } from '../network/network-watch.js'
import { builtSite } from '../server/built-files.js'
import { askRunningServer } from './ask-running-server.js'
import { openBrowser } from './open-browser.js'

const deeds: Readonly<Record<string, (network: LocalNetwork, name: string) => void | Promise<void>>> = {
  kill: (network, name) => network.kill(name),
  pause: (network, name) => network.pause(name),
  resume: (network, name) => network.resume(name),
  start: (network, name) => network.startAgain(name),
}

export interface NetworkPageOptions {
  readonly network: LocalNetwork
  readonly watch: NetworkWatch
  /** Returns why actions on the servers are currently disabled, or undefined if they are allowed. */
  readonly whyNoDeed?: () => string | undefined
  readonly say: (line: string) => void
}

/** Serves the page, prints its URL and opens it in a browser. */
export async function openNetworkPage(options: NetworkPageOptions): Promise<LocalPage> {
  const { network, watch, whyNoDeed, say } = options
  const page = await openLocalPage({
    site: builtSite(),
    askOperatorApi: askRunningServer(network),
    look: async () => {
      const atMs = Date.now()
      return withOurs(sampleOf(await watch.look(), atMs), network)
    },
    act: async (does, name) => {
      const deed = Object.hasOwn(deeds, does) ? deeds[does] : undefined
      if (deed === undefined) return `unknown action ${JSON.stringify(does)}`
      const whyNot = whyNoDeed?.()
      if (whyNot !== undefined) return whyNot
      try {
        await deed(network, name)
        return undefined
      } catch (error) {
        return (error as Error).message
      }
    },
  })
  say(`Watch the cluster and kill servers in the browser: ${page.address}`)
  // Without a browser, the printed URL is enough.
  void openBrowser(page.address)
  return page
}

/** Adds what only this process knows to a sample: the names of unresponsive servers, and which servers have exited. */
function withOurs(sample: TreeSample, network: LocalNetwork): TreeSample {
  const { host, servers } = network.plan
  const placeOf = ({ port }: ServerPlan): string => `${host}:${port}`
  const names = new Map(servers.map((server) => [placeOf(server), server.name]))
  const running = network.runningServers()
  const ended = servers.filter((server) => !running.includes(server))
  const endedPlaces = new Set(ended.map(placeOf))
  const seen = sample.servers
    .filter(({ role, place }) => role !== 'silent' || !endedPlaces.has(place))
    .map((server) => ({ ...server, name: names.get(server.place) ?? server.name }))
  const gone = ended.map((server): SampledServer => ({
    ...{ id: placeOf(server) as ServerId, name: server.name, place: placeOf(server), role: 'gone' },
    ...{ clients: 0, last: 0, committed: 0, stable: 0, waiting: 0 },
  }))
  return { ...sample, servers: [...seen, ...gone] }
}
