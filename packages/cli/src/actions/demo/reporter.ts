/** The output of `jwp demo` and `jwp chaos`: live on a terminal, plain lines in a pipe, only the report with `--json`. */
import { visibleJson } from '@jwp/protocol'
import type { ClusterWatch } from '../../shared/cluster/cluster-watch.js'
import { keepDrawing } from '../../shared/terminal/keep-drawing.js'
import { openLiveRegion } from '../../shared/terminal/live-region.js'
import { paletteFor, type Palette } from '../../shared/terminal/palette.js'
import { grouped } from '../../shared/terminal/readable-numbers.js'
import { drawCluster } from '../tree/draw-cluster.js'
import type { BroadcastClient } from '../../shared/workload/broadcast-client.js'

export interface Reporter {
  readonly palette: Palette
  readonly time: (ms: number) => string
  readonly write: (line: string) => void
  /** Writes a line prefixed with the elapsed time. */
  readonly say: (line: string) => void
  /** On a terminal, keeps a live drawing of the tree below the other output. */
  watch(watch: Pick<ClusterWatch, 'look'>, broadcastClients: readonly BroadcastClient[]): void
  /** Closes the display and prints the report: `value` with `--json`, otherwise `lines`. */
  finish(value: object, lines: readonly string[]): void
  close(): void
}

export async function openReporter(
  json: boolean,
  timeWidth: number,
  redrawEveryMs: number,
): Promise<Reporter> {
  const palette = paletteFor(process.stdout, process.env)
  let region = json ? undefined : await openLiveRegion(process.stdout)
  let drawing: NodeJS.Timeout | undefined
  const startedMs = performance.now()
  const time = (ms: number): string => palette('dim', `${(ms / 1_000).toFixed(1).padStart(timeWidth)} s`)
  const write = (line: string): void => region?.say(line)
  const close = (): void => {
    clearInterval(drawing)
    region?.end('clear')
    region = undefined
  }
  return {
    palette,
    time,
    write,
    say: (line) => write(`${time(performance.now() - startedMs)}  ${line}`),
    watch(watch, broadcastClients) {
      if (region?.isLive !== true) return
      drawing = keepDrawing(
        redrawEveryMs,
        () => watch.look(),
        (view) => region?.show(['', ...drawCluster(view, palette), '', trafficLine(broadcastClients)]),
      )
    },
    finish(value, lines) {
      close()
      for (const line of json ? [visibleJson(JSON.stringify(value))] : ['', ...lines])
        process.stdout.write(`${line}\n`)
    },
    close,
  }
}

function trafficLine(broadcastClients: readonly BroadcastClient[]): string {
  const sent = broadcastClients.reduce((sum, { publisher }) => sum + publisher.notes().sent, 0)
  const waiting = broadcastClients.reduce((sum, { publisher }) => sum + publisher.unacknowledged, 0)
  const received = broadcastClients.reduce((sum, member) => sum + member.receivedCount, 0)
  return `${grouped(sent)} sent · ${grouped(sent - waiting)} acknowledged · ${grouped(received)} delivered`
}
