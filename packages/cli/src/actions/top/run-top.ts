/** `jwp top`: repeatedly polls all servers, and shows the load since the previous poll. */
import type { TargetOptions } from '../../shared/access/ask-as-operator.js'
import { endRequests } from '../../shared/run/end-request.js'
import { openLiveRegion } from '../../shared/terminal/live-region.js'
import { paletteFor } from '../../shared/terminal/palette.js'
import { onTypedKeys } from '../../shared/terminal/typed-keys.js'
import { drawLoad, sortKeyOf, type Screen, type SortKey } from './draw-load.js'
import { LoadWalk } from './load-walk.js'
import { clusterLoad, type ClusterLoad } from './cluster-load.js'
import { printDrawn, printJson } from '../../shared/terminal/print.js'

export interface TopSettings extends TargetOptions {
  readonly everyMs: number
  /** Exit after this many samples. */
  readonly count: number | undefined
  readonly json: boolean
}

/** @throws CliFailure when no server can be asked at the start */
export async function runTop({ everyMs, count = Infinity, json, ...asked }: TopSettings): Promise<void> {
  const walk = new LoadWalk(asked, 'jwp top -rh <host> -rp <port>')
  let before = await walk.first()
  const requests = endRequests()
  const region = await openLiveRegion(process.stdout)
  const isRedrawn = region.isLive && !json
  let load: ClusterLoad | undefined
  let sortedBy: SortKey = 'o'
  const show = (): void => {
    if (load !== undefined) region.show([...drawLoad(load, sortedBy, screenOf(process.stdout)), keyHints])
  }
  const restoreTerminal = onTypedKeys(process.stdin, (typed) => {
    if (typed === 'q') return requests.end()
    sortedBy = sortKeyOf(typed) ?? sortedBy
    if (isRedrawn) show()
  })
  try {
    for (let shown = 0; shown < count; shown++) {
      await requests.pause(everyMs)
      if (requests.signal.aborted) break
      const now = await walk.look()
      load = clusterLoad(before, now)
      before = now
      if (isRedrawn) show()
      else if (json) printJson({ at: new Date().toISOString(), ...load })
      else printDrawn([...drawLoad(load, sortedBy, endless), ''])
    }
  } finally {
    restoreTerminal()
    region.end()
    requests.ignore()
  }
}

const keyHints = "press a column's first letter to sort (p for CPU) · q to quit"

/** A terminal of unknown size reports 0. Two rows are reserved for the key hints and the cursor. */
function screenOf(stream: NodeJS.WriteStream): Screen {
  const { columns, rows } = stream
  return { columns: columns || 80, rows: (rows || 24) - 2, palette: paletteFor(stream, process.env) }
}

/** The screen used for pipes, where nothing is truncated. */
const endless: Screen = { columns: Infinity, rows: Infinity, palette: (_style, text) => text }
