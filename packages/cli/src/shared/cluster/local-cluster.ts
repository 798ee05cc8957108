/** A clock and a tree of servers, each a real process on this machine. */
import { join } from 'node:path'
import { clockOptions } from '@jwp/clock-server/options'
import { argvOf } from '@jwp/protocol/options'
import { dataOptions, ownServerOptions, remoteOptions } from '@jwp/server/options'
import { CliFailure } from '../failure/cli-failure.js'
import { clockCommandOptions } from '../options/clock-command-options.js'
import { addressOptions } from '../options/server-command-options.js'
import { JwpProcess } from './jwp-process.js'
import type { ClusterPlan, ServerPlan } from './cluster-plan.js'

/** Timeout for a graceful exit. It exceeds the time that a server allows itself to hand over its entries. */
export const leaveLimitMs = 5_000

export interface LocalClusterEvents {
  readonly onLine?: (label: string, line: string) => void
  /** A process ended unexpectedly. */
  readonly onUnexpectedEnd?: (label: string) => void
}

export class LocalCluster {
  readonly plan: ClusterPlan
  #clock: JwpProcess
  readonly #servers: JwpProcess[]
  readonly #started: (server: ServerPlan) => JwpProcess
  #isEnding = false
  #killed = new Set<JwpProcess>()
  readonly #paused = new Set<string>()

  /** Starts all processes at once. A server whose parent is not up yet retries by itself. */
  constructor(plan: ClusterPlan, events: LocalClusterEvents = {}) {
    this.plan = plan
    const started = (label: string, argv: string[], environment: Record<string, string>): JwpProcess => {
      const child = new JwpProcess({
        label,
        argv,
        environment,
        ...(events.onLine && { onLine: (line) => events.onLine!(label, line) }),
      })
      void child.ended.then(() => {
        if (!this.#isEnding && !this.#killed.has(child)) events.onUnexpectedEnd?.(label)
      })
      return child
    }
    const clockArgv = [
      'clock',
      ...argvOf(clockOptions, { listenPort: plan.clockPort }),
      ...argvOf(clockCommandOptions, { data: dataFolderOf(plan, 'clock') }),
      ...(plan.clockFlags ?? []),
    ]
    this.#clock = started('clock', clockArgv, runtimeEnvironment(plan))
    this.#started = (server) =>
      started(server.name, serverArgv(plan, server), serverEnvironment(plan, server))
    this.#servers = plan.servers.map(this.#started)
  }

  /** Resolves when all processes listen. If one cannot, all are ended and its failure is thrown. */
  async listening(): Promise<void> {
    try {
      await Promise.all([this.#clock, ...this.#servers].map((child) => child.listening))
    } catch (failure) {
      await this.end()
      throw failure
    }
  }

  /** Servers that have not been killed and have not ended by themselves. */
  runningServers(): ServerPlan[] {
    return this.plan.servers.filter(
      (_, at) => !this.#servers[at]!.isGone && !this.#killed.has(this.#servers[at]!),
    )
  }

  isPaused(name: string): boolean {
    return this.#paused.has(name)
  }

  /** Sends SIGKILL to a server. */
  kill(name: string): void {
    const server = this.#serverCalled(name)
    this.#killed.add(server)
    this.#paused.delete(name)
    server.kill()
  }

  /** Sends SIGSTOP to a server, which freezes with its sockets open. */
  pause(name: string): void {
    this.#serverCalled(name).pause()
    this.#paused.add(name)
  }

  resume(name: string): void {
    this.#serverCalled(name).resume()
    this.#paused.delete(name)
  }

  /** Restarts a dead server with its original arguments. Resolves when it is listening. */
  async startAgain(name: string): Promise<void> {
    const gone = this.#serverCalled(name)
    if (!this.#killed.has(gone) && !gone.isGone) throw CliFailure.failed(`server ${name} is already running`)
    await gone.ended
    const at = this.#servers.indexOf(gone)
    if (at === -1 || this.#isEnding) return
    this.#servers[at] = this.#started(this.plan.servers[at]!)
    await this.#servers[at].listening
  }

  /** Shuts all processes down gracefully, the deepest servers first and the clock last. */
  async end(): Promise<void> {
    this.#isEnding = true
    for (const level of levelsOf(this.plan.servers).reverse()) {
      await Promise.all(level.map((at) => this.#servers[at]!.leave(leaveLimitMs)))
    }
    await this.#clock.leave(leaveLimitMs)
  }

  #serverCalled(name: string): JwpProcess {
    const server = this.#servers[this.plan.servers.findIndex((server) => server.name === name)]
    if (!server) throw CliFailure.failed(`no server is named ${name}`)
    return server
  }

  /** Sends SIGKILL to all processes, without waiting. */
  endAtOnce(): void {
    this.#isEnding = true
    for (const child of [...this.#servers, this.#clock]) child.kill()
  }
}

const runtimeEnvironment = ({ runtimeFolder }: ClusterPlan): Record<string, string> =>
  runtimeFolder === undefined ? {} : { JWP_RUNTIME_DIR: runtimeFolder }

function serverArgv(plan: ClusterPlan, server: ServerPlan): string[] {
  const parent = parentOf(plan, server)
  return [
    'server',
    ...argvOf(ownServerOptions, {
      listenPort: server.port,
      advertisedHost: plan.host,
      bindHost: plan.bindHost,
      name: server.name,
    }),
    ...argvOf(addressOptions, { clocks: [{ hostname: 'localhost', port: plan.clockPort }] }),
    ...(parent ? argvOf(remoteOptions, { host: plan.host, port: parent.port }) : []),
    ...argvOf(dataOptions, { path: dataFolderOf(plan, `server-${server.port}`) }),
    ...(plan.serverFlags ?? []),
  ]
}

const dataFolderOf = ({ dataFolder }: ClusterPlan, name: string): string | undefined =>
  dataFolder === undefined ? undefined : join(dataFolder, name)

function serverEnvironment(plan: ClusterPlan, server: ServerPlan): Record<string, string> {
  const parent = parentOf(plan, server)
  // Always set the parent secret, so that the child does not inherit an unrelated one.
  return {
    ...runtimeEnvironment(plan),
    ...plan.serverEnvironment,
    JWP_SECRET: server.secret,
    JWP_PARENT_SECRET: parent?.secret ?? '',
  }
}

function parentOf(plan: ClusterPlan, server: ServerPlan): ServerPlan | undefined {
  return server.parent === undefined ? undefined : plan.servers[server.parent]
}

/** Groups the servers' indexes by depth in the tree, starting with the root. */
function levelsOf(servers: readonly ServerPlan[]): number[][] {
  const levels: number[][] = []
  const depths: number[] = []
  for (const [at, { parent }] of servers.entries()) {
    const depth = parent === undefined ? 0 : depths[parent]! + 1
    depths.push(depth)
    ;(levels[depth] ??= []).push(at)
  }
  return levels
}
