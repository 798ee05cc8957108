/**
 * The soak test's four servers. Two run throughout, one with a disk and one without. The other two are killed and
 * restarted alternately. Limits are low, so that bounded state reaches its bound within minutes.
 */
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { freePorts } from '@jwp/transport'
import { BenchCluster, pause, type ServerAddresses, type ServerProcess } from '../processes.js'

const limits = [
  ...['--retention-bytes', '32MiB', '--retention-age', '5min', '--backlog-age', '5min'],
  ...['--session-lifetime', '5min'],
]
const host = '127.0.0.1'
/** How long a killed server stays down. */
const downtimeMs = 3_000
/** A generous start-up timeout, so that other load on the machine does not abort the soak test. */
const startWithinMs = 300_000

interface Role {
  readonly letter: string
  readonly hasDisk: boolean
  readonly stays: boolean
}

const roles: readonly Role[] = [
  { letter: 'a', hasDisk: true, stays: false },
  { letter: 'b', hasDisk: true, stays: true },
  { letter: 'c', hasDisk: false, stays: true },
  { letter: 'd', hasDisk: false, stays: false },
]

export interface SoakedServer extends Role {
  readonly port: number
  readonly inspectorPort: number
  process: ServerProcess | undefined
}

export class SoakCluster {
  readonly #processes = new BenchCluster(startWithinMs)
  readonly servers: SoakedServer[] = []
  #kills = 0

  async start(): Promise<void> {
    await this.#processes.startClock()
    const ports = await freePorts(2 * roles.length)
    roles.forEach((role, k) =>
      this.servers.push({
        ...role,
        port: ports[2 * k]!,
        inspectorPort: ports[2 * k + 1]!,
        process: undefined,
      }),
    )
    for (const server of this.servers) await this.#start(server)
  }

  /** Kills and restarts one of the two expendable servers, alternating between them. Resolves after the restart. */
  async killOne(): Promise<void> {
    const victims = this.servers.filter(({ stays }) => !stays)
    const victim = victims[this.#kills++ % victims.length]!
    this.#processes.kill(victim.process!)
    victim.process = undefined
    await pause(downtimeMs)
    await this.#start(victim)
  }

  /** Disk space used by the server's data folder. */
  diskBytes({ letter, hasDisk }: SoakedServer): number {
    if (!hasDisk) return 0
    const folder = this.#folderOf(letter)
    return readdirSync(folder).reduce((sum, name) => {
      // Count blocks, because the journal is a sparse file created at its maximum length.
      const blocks = statSync(join(folder, name), { throwIfNoEntry: false })?.blocks ?? 0
      return sum + blocks * 512
    }, 0)
  }

  end(): Promise<void> {
    return this.#processes.end()
  }

  async #start(server: SoakedServer): Promise<void> {
    const { letter, port, inspectorPort, hasDisk } = server
    const running = this.servers.filter(({ process }) => process !== undefined)
    const parent = (running.find(({ stays }) => stays) ?? running[0])?.process
    const place: ServerAddresses = { host, port, advertised: { host, port } }
    const flags = hasDisk ? [...limits, '--data', this.#folderOf(letter)] : limits
    server.process = await this.#processes.startServer(
      parent && this.#processes.servers.indexOf(parent),
      flags,
      place,
      [`--inspect=${host}:${inspectorPort}`],
    )
  }

  #folderOf(letter: string): string {
    return join(this.#processes.folder, `data-${letter}`)
  }
}
