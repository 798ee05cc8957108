/** `jwp up`: runs a local cluster until this process is told to stop. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { visibleJson, visibleText } from '@jwp/protocol'
import { shellWord } from '@jwp/protocol/internal'
import { defaultClockPort, defaultServerPort, type Settings } from '@jwp/protocol/options'
import { asServer, type TlsIdentity } from '@jwp/lines'
import type { LocalPage } from '@jwp/server/internal'
import { openClusterPage } from '../dashboard/cluster-page.js'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { exitCodes } from '../../shared/failure/exit-codes.js'
import { leaveLimitMs, LocalCluster } from '../../shared/cluster/local-cluster.js'
import { levelledPlan } from '../../shared/cluster/cluster-plan.js'
import { endRequests } from '../../shared/run/end-request.js'
import { ParentWatch } from '../../shared/run/parent-watch.js'
import { keepDrawing } from '../../shared/terminal/keep-drawing.js'
import { openLiveRegion } from '../../shared/terminal/live-region.js'
import { paletteFor, type Palette, type Style } from '../../shared/terminal/palette.js'
import { counted } from '../../shared/terminal/readable-numbers.js'
import { drawCluster } from '../tree/draw-cluster.js'
import { ClusterWatch } from '../../shared/cluster/cluster-watch.js'
import type { upOptions } from '../../shared/options/up-options.js'

export interface UpSettings extends Settings<typeof upOptions> {
  /** Extra command-line arguments for every server. */
  readonly serverFlags: readonly string[]
  readonly clockFlags: readonly string[]
  /** Whether to use strict mode. Without `data`, the processes then get a temporary data folder. */
  readonly strict?: boolean
  /** Servers start others when all are full. */
  readonly autoscale: boolean
  /** The TLS identity for polling the servers' status, or undefined without TLS. */
  readonly tls: TlsIdentity | undefined
  /** The CA file to show in the suggested client command, or undefined without TLS. */
  readonly tlsCaFile: string | undefined
}

const redrawEveryMs = 250

/** @throws CliFailure when a process does not start. */
export async function runUp(settings: UpSettings): Promise<void> {
  if (settings.strict !== true || settings.data !== undefined) return runCluster(settings)
  const data = mkdtempSync(join(tmpdir(), 'jwp-up-'))
  try {
    await runCluster({ ...settings, data })
  } finally {
    rmSync(data, { recursive: true, force: true })
  }
}

async function runCluster(settings: UpSettings): Promise<void> {
  const lastPort = settings.firstPort + settings.count - 1
  if (lastPort > 65_535 || (settings.clockPort >= settings.firstPort && settings.clockPort <= lastPort)) {
    throw CliFailure.usage(
      'the clock and each server need distinct ports, at most 65535',
      `--port-base ${defaultServerPort} --clock-port ${defaultClockPort}`,
    )
  }
  const parentWatch = settings.autoscale ? await ParentWatch.open() : undefined
  const { serverFlags, clockFlags } = settings
  const plan = {
    ...levelledPlan(settings),
    serverFlags,
    clockFlags,
    // All servers run this version, so default to the newest feature level.
    serverEnvironment: parentWatch?.environment ?? {},
  }
  const palette = paletteFor(process.stdout, process.env)
  const region = await openLiveRegion(process.stdout)
  const prefix = prefixes(['clock', ...plan.servers.map((server) => server.name)], palette)
  let died = 0
  const cluster = new LocalCluster(plan, {
    onLine: (label, line) =>
      region.say(settings.json ? visibleJson(line) : `${prefix(label)} ${sanitised(line)}`),
    onUnexpectedEnd: (label) => {
      died += 1
      region.say(`${prefix(label)} ${palette('red', 'exited')}`)
    },
  })
  const requests = endRequests((request) => {
    const hint = request === 'SIGINT' ? ' (Ctrl-C again to force)' : ''
    if (!settings.json) region.say(`shutting down gracefully${hint}`)
  })
  // A second Ctrl-C exits immediately, and must not leave child processes behind.
  process.once('exit', () => cluster.endAtOnce())

  const watch = new ClusterWatch(cluster, settings.tls && asServer(settings.tls))
  let drawing: NodeJS.Timeout | undefined
  let page: LocalPage | undefined
  try {
    const started = cluster.listening().then(() => 'listening' as const)
    if ((await Promise.race([started, requests.first])) === 'listening') {
      if (!settings.json) {
        region.say(`${counted(plan.servers.length, 'server')} up. Ctrl-C to stop.`)
        region.say(`Connect from another terminal: ${clientCommand(settings, plan.host)}`)
      }
      if (settings.open) {
        const say = (line: string): void => region.say(settings.json ? JSON.stringify({ info: line }) : line)
        page = await openClusterPage({ cluster, watch, say })
      }
      if (region.isLive && !settings.json) {
        drawing = keepDrawing(
          redrawEveryMs,
          () => watch.look(),
          (view) => region.show(drawCluster(view, palette)),
        )
      }
      await requests.first
    }
    started.catch(() => undefined)
  } catch (error) {
    throw inOurFlags(error, settings)
  } finally {
    clearInterval(drawing)
    page?.close()
    watch.close()
    // Stop autoscaled servers first, while their parents and the clock can still order their pending entries.
    await parentWatch?.shutDownAll(leaveLimitMs)
    await cluster.end()
    region.end('clear')
    requests.ignore()
  }
  if (died > 0) {
    throw CliFailure.failed(`${counted(died, 'process', 'processes')} exited unexpectedly`)
  }
}

/**
 * Strips colours and escapes control characters. A child's log is already safe, but output from Node or libraries may
 * not be.
 */
const sanitised = (line: string): string => visibleText(stripVTControlCharacters(line))

/** Rewrites a child's advice about ports in terms of the flags of `jwp up`. */
function inOurFlags(error: unknown, settings: UpSettings): unknown {
  if (!(error instanceof CliFailure) || error.exitCode !== exitCodes.cannotListen) return error
  return new CliFailure(error.message, {
    advice: `use other ports, such as --port-base ${otherPort(settings.firstPort)} --clock-port ${otherPort(settings.clockPort)}, or check with "jwp tree" what is already running`,
    exitCode: error.exitCode,
    cause: error,
  })
}

const otherPort = (port: number): number => (port + 1_000 > 65_000 ? port - 1_000 : port + 1_000)

/** A ready-to-paste command that connects a client, including the TLS flag if needed. */
function clientCommand({ firstPort, tlsCaFile }: UpSettings, host: string): string {
  const tls = tlsCaFile === undefined ? '' : ` --tls-ca ${shellWord(tlsCaFile)}`
  // When run through npm or npx, `jwp` may not be on the PATH in another terminal.
  const jwp = process.env['npm_command'] === undefined ? 'jwp' : 'npx jwp'
  const remote = host === 'localhost' ? '' : ` -rh ${shellWord(host)}`
  return `${jwp} client${remote} -rp ${firstPort}${tls}`
}

const prefixStyles: readonly Style[] = ['cyan', 'magenta', 'yellow', 'green', 'blue', 'red']

/** A label in front of each line, all of one width, each with a colour of its own. */
function prefixes(labels: readonly string[], palette: Palette): (label: string) => string {
  const width = Math.max(...labels.map((label) => label.length))
  const styles = new Map(labels.map((label, at) => [label, prefixStyles[at % prefixStyles.length]!]))
  return (label) => palette(styles.get(label) ?? 'dim', `${label.padEnd(width)} │`)
}
