/** `jwp tree`: prints the cluster's topology once, or continuously with `--watch`. */
import { visibleJson } from '@jwp/protocol'
import type { NetworkView } from '@jwp/server/internal'
import { endRequests } from '../../shared/run/end-request.js'
import { openLiveRegion } from '../../shared/terminal/live-region.js'
import { paletteFor } from '../../shared/terminal/palette.js'
import { drawCluster } from './draw-cluster.js'
import { openClusterView, type ClusterView } from './cluster-view.js'
import { printDrawn } from '../../shared/terminal/print.js'
import type { treeOptions, WalkSettings } from './tree-options.js'

type TreeSettings = WalkSettings<typeof treeOptions>

const watchEveryMs = 250

/** @throws CliFailure when no server can be asked (when watching: at the start only). */
export async function runTree(settings: TreeSettings): Promise<void> {
  const cluster = await openClusterView(settings)
  try {
    if (settings.watch) await watch(cluster, settings)
    else printDrawn(linesOf(cluster.first, settings))
  } finally {
    cluster.close()
  }
}

async function watch({ first, next }: ClusterView, settings: TreeSettings): Promise<void> {
  const requests = endRequests()
  const region = await openLiveRegion(process.stdout)
  const isRedrawn = region.isLive && !settings.json
  let shown = ''
  for (let view = first; !requests.signal.aborted; view = await next()) {
    const lines = linesOf(view, settings)
    const text = lines.join('\n')
    if (isRedrawn) region.show(lines)
    else if (text !== shown) printDrawn(lines)
    shown = text
    await requests.pause(watchEveryMs)
  }
  region.end()
  requests.ignore()
}

function linesOf(view: NetworkView, settings: TreeSettings): string[] {
  if (settings.json)
    return [visibleJson(JSON.stringify({ servers: view.servers, silent: view.silent }, withoutSecrets))]
  return drawCluster(view, paletteFor(process.stdout, process.env))
}

/** Omits secrets, because the output ends up in logs and chats. */
const withoutSecrets = (key: string, value: unknown): unknown => (key === 'secret' ? undefined : value)
