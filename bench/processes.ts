/** Starts, queries and stops real `jwp` processes for the benchmarks. */
import { freePort } from '@jwp/transport'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { buildOf } from '#support/releases.js'
import { cpuSecondsOf, PeerProcesses, type PeerProcess } from './peers/peer-processes.js'

/** This checkout's `jwp` script, except in a cell that measures another commit (`--beside`). */
export const jwpFile =
  process.env['BENCH_JWP_FILE'] ?? fileURLToPath(new URL('../../packages/cli/bin/jwp.js', import.meta.url))

/** Builds that commit, unless it is cached. */
export const jwpFileOf = async (commit: string): Promise<string> => (await buildOf(commit)).jwp

/** A server's bind address and advertised address. */
export interface ServerAddresses {
  readonly host: string
  readonly port: number
  readonly advertised: { readonly host: string; readonly port: number }
}

export interface ServerProcess {
  readonly port: number
  readonly place: ServerAddresses | undefined
  readonly child: PeerProcess
}

export interface PeerClockProcess {
  readonly port: number
  readonly child: PeerProcess
}

interface Status {
  readonly role: 'root' | 'child' | 'orphan'
  readonly children: readonly unknown[]
  readonly log: { readonly bytes: number }
  readonly history?: { readonly messages: number }
}

export class BenchCluster {
  readonly servers: ServerProcess[] = []
  readonly #processes = new PeerProcesses('bench', [])
  readonly folder = this.#processes.folder
  clockPort = 0
  readonly #timeoutMs: number

  /** @param timeoutMs how long a server may take to start and attach */
  constructor(timeoutMs = 15_000) {
    this.#timeoutMs = timeoutMs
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

  /** Starts a replicated clock, on its previous `port` if given. Resolves when it leads or knows the leader. */
  async startPeerClock(etcdUrl: string, port?: number): Promise<PeerClockProcess> {
    const at = port ?? (await freePort())
    const child = this.#spawn(['clock', '-lp', String(at), '--peers', etcdUrl])
    await until(() => isHealthy(at), 'one of several clocks answers')
    return { port: at, child }
  }

  /**
   * @param parent index of the server to join, or undefined for the root
   * @param more extra server flags
   * @param place the addresses to use; by default a free port on all interfaces
   * @param nodeFlags flags for Node itself
   */
  async startServer(
    parent: number | undefined,
    more: readonly string[] = [],
    place?: ServerAddresses,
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
      // Disable rebalancing, so that runs are comparable.
      '--no-balance',
      '--clock',
      `localhost:${this.clockPort}`,
      ...join,
      ...(place === undefined ? [] : addressFlags(place)),
      ...more,
    ]
    const child = this.#spawn(argv, nodeFlags)
    const server = { port, place, child }
    this.servers.push(server)
    await until(
      async () => (await statusOf(port, place?.host))?.role === (parent === undefined ? 'root' : 'child'),
      `server ${port} is attached`,
      this.#timeoutMs,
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

const addressFlags = ({ host, advertised }: ServerAddresses): string[] => [
  ...['--bind', host, '--advertise', `${advertised.host}:${advertised.port}`],
]

export async function statusOf(port: number, host = '127.0.0.1'): Promise<Status | undefined> {
  try {
    return (await (await fetch(`http://${host}:${port}/status`)).json()) as Status
  } catch {
    return undefined
  }
}

/** @throws Error if the condition does not hold within `limitMs` */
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
