/** `jwp tree`: prints the cluster's topology once, or continuously with `--watch`. */
import { visibleJson } from '@jwp/protocol'
import { asServer } from '@jwp/lines'
import { endRequests } from '../run/end-request.js'
import { openLiveRegion } from '../terminal/live-region.js'
import { paletteFor } from '../terminal/palette.js'
import { drawCluster } from './draw-cluster.js'
import { failureOf } from './failure-of.js'
import { type NetworkView, StatusLines, walkNetwork, type AskStatus, type WalkResult } from '@jwp/server'
import { startingPoints } from './starting-points.js'
import { printDrawn } from '../terminal/print.js'
import type { treeOptions, WalkSettings } from '../options/tree-options.js'

type TreeSettings = WalkSettings<typeof treeOptions>

const watchEveryMs = 250

/** @throws CliFailure when no server can be asked (when watching: at the start only). */
export async function runTree(settings: TreeSettings): Promise<void> {
  const lines = new StatusLines(settings.tls && asServer(settings.tls))
  try {
    const first = await walkNetwork(startingPoints(settings), lines.ask)
    if (first.servers.length === 0) throw failureOf(first.failures[0])
    if (settings.watch) await watch(first, settings, lines.ask)
    else printDrawn(linesOf(first, settings))
  } finally {
    lines.close()
  }
}

async function watch(first: WalkResult, settings: TreeSettings, ask: AskStatus): Promise<void> {
  const requests = endRequests()
  const region = await openLiveRegion(process.stdout)
  const isRedrawn = region.isLive && !settings.json
  let shown = ''
  let start = first.answered
  for (let view = first; !requests.signal.aborted; view = await walkNetwork(start, ask)) {
    // Start the next walk from all servers that answered, because the original one may die.
    if (view.answered.length > 0) start = view.answered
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
