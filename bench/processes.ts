/** Real `jwp` processes for the figures: started, asked, measured and ended by their own id. */
import { freePort } from '@jwp/transport'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { cpuSecondsOf, PeerProcesses, type PeerProcess } from './peers/peer-processes.js'

export const jwpFile = fileURLToPath(new URL('../../packages/cli/bin/jwp.js', import.meta.url))

/** Where a server listens, and under which address others know it. */
export interface Place {
  readonly host: string
  readonly port: number
  readonly advertised: { readonly host: string; readonly port: number }
}

export interface ServerProcess {
  readonly port: number
  readonly place: Place | undefined
  readonly child: PeerProcess
}

export interface PeerClockProcess {
  readonly port: number
  readonly child: PeerProcess
}

interface Status {
  readonly role: 'root' | 'child' | 'orphan'
  readonly children: readonly unknown[]
}

export class BenchNetwork {
  readonly servers: ServerProcess[] = []
  readonly #processes = new PeerProcesses('bench', [])
  readonly folder = this.#processes.folder
  clockPort = 0
  readonly #patienceMs: number

  /** @param patienceMs how long a server may take until it is attached: on a busy machine, longer */
  constructor(patienceMs = 15_000) {
    this.#patienceMs = patienceMs
  }

  async startClock(): Promise<void> {
    this.clockPort = await freePort()
    this.#spawn([
      'clock',
      '-lp',
      String(this.clockPort),
      '--file',
      join(this.folder, `clock-${this.clockPort}.json`),
    ])
    await until(() => isHealthy(this.clockPort), 'the clock answers')
  }

  /** One of several clocks; `port`: where it was before. Resolves when it leads or knows who does. */
  async startPeerClock(etcdUrl: string, port?: number): Promise<PeerClockProcess> {
    const at = port ?? (await freePort())
    const child = this.#spawn(['clock', '-lp', String(at), '--peers', etcdUrl])
    await until(() => isHealthy(at), 'one of several clocks answers')
    return { port: at, child }
  }

  /**
   * `parent`: index of the server to join; undefined for the first. `more`: further flags. `place`: undefined for any
   * free port of all addresses. `nodeFlags`: for Node itself.
   */
  async startServer(
    parent: number | undefined,
    more: readonly string[] = [],
    place?: Place,
    nodeFlags: readonly string[] = [],
  ): Promise<ServerProcess> {
    const port = place?.port ?? (await freePort())
    const join = parent === undefined ? [] : joinFlags(this.servers[parent]!)
    const argv = [
      'server',
      '-lp',
      String(port),
      '-ms',
      'bench',
      // Figures compare runs: clients stay where they are put.
      '--no-balance',
      '--clock',
      `localhost:${this.clockPort}`,
      ...join,
      ...(place === undefined ? [] : placeFlags(place)),
      ...more,
    ]
    const child = this.#spawn(argv, nodeFlags)
    const server = { port, place, child }
    this.servers.push(server)
    await until(
      async () => (await statusOf(port, place?.host))?.role === (parent === undefined ? 'root' : 'child'),
      `server ${port} is attached`,
      this.#patienceMs,
    )
    return server
  }

  kill({ child }: ServerProcess | PeerClockProcess): void {
    this.#processes.kill(child)
  }

  /** CPU seconds that the servers have used so far, user and system. */
  cpuSeconds(): number {
    return this.servers.reduce((sum, { child }) => sum + cpuSecondsOf(child.pid), 0)
  }

  end(): Promise<void> {
    this.#processes.killAll()
    return this.#processes.end()
  }

  #spawn(argv: readonly string[], nodeFlags: readonly string[] = []): PeerProcess {
    const env = { ...process.env, JWP_RUNTIME_DIR: this.folder }
    return this.#processes.start(undefined, process.execPath, [...nodeFlags, jwpFile, ...argv], env)
  }
}

function joinFlags({ port, place }: ServerProcess): string[] {
  const { host, port: known } = place?.advertised ?? { host: 'localhost', port }
  return ['-rh', host, '-rp', String(known), '-s', 'bench']
}

const placeFlags = ({ host, advertised }: Place): string[] => [
  ...['--bind', host, '--advertise', `${advertised.host}:${advertised.port}`],
]

export async function statusOf(port: number, host = '127.0.0.1'): Promise<Status | undefined> {
  try {
    return (await (await fetch(`http://${host}:${port}/status`)).json()) as Status
  } catch {
    return undefined
  }
}

/** @throws Error when it does not come true in time. */
export async function until(
  condition: () => boolean | Promise<boolean>,
  what: string,
  limitMs = 15_000,
): Promise<void> {
  const end = performance.now() + limitMs
  while (!(await condition())) {
    if (performance.now() > end) throw new Error(`waited ${limitMs} ms in vain: ${what}`)
    await pause(10)
  }
}

export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms))
}

export async function isHealthy(port: number): Promise<boolean> {
  try {
    return (await fetch(`http://127.0.0.1:${port}/healthz`)).ok
  } catch {
    return false
  }
}
