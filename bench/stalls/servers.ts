/** Three servers with disks and probes, which can be stopped, and started again from a copy of their data. */
import type { JwpProcess } from '#support/loopback-cluster.js'
import { once } from 'node:events'
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type AddressInfo, type Socket } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { freePorts } from '@jwp/transport'
import { host } from '../peers/peer-processes.js'
import { letterOf, BenchCluster, isHealthy, pause, statusOf, until } from '../processes.js'
import type { ProbeReport, ProbeRequest } from './probe.js'

export const operatorToken = 'the-operator-token-of-the-bench'
export const limitMs = 300_000
/** The servers are at rest once they use less than this share of a core together. */
const restingShare = 0.08

type Probe = (request: ProbeRequest) => Promise<ProbeReport | undefined>

export class Servers {
  /** The port of the root, to which the rows send their requests. */
  rootPort = 0
  /** The ports of the three servers, a fourth that may join, and the clock. */
  #ports: readonly number[] = []
  /** Told to the probe of a server that starts during a row. */
  #phase: ProbeRequest = 'end'
  readonly #cluster = new BenchCluster(limitMs)
  readonly #data = join(this.#cluster.folder, 'data')
  readonly #running = new Map<number, JwpProcess>()
  readonly #probes = new Map<number, Probe>()
  readonly #listener = createServer((socket) => void this.#probeConnected(socket))

  constructor(
    private readonly logBytes: number,
    readonly isStrict: boolean,
  ) {
    this.#cluster.secret = 'bench'
    // The data takes gigabytes, so remove it also if the run is interrupted.
    process.once('exit', () => rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 }))
  }

  get folder(): string {
    return this.#cluster.folder
  }

  get ports(): readonly number[] {
    return this.#ports.slice(0, 3)
  }

  get running(): readonly number[] {
    return this.ports.filter((port) => this.#running.has(port))
  }

  dataOf(port: number): string {
    return join(this.#data, `${port}`)
  }

  /** @param copy a folder that `save` has written; undefined: start empty */
  async start(copy?: string): Promise<void> {
    if (!this.#listener.listening) await once(this.#listener.listen(0, host), 'listening')
    await this.#stop()
    rmSync(this.#data, { recursive: true, force: true })
    const portsFile = join(this.#data, 'ports.json')
    if (copy === undefined) {
      mkdirSync(this.#data)
      writeFileSync(portsFile, JSON.stringify(await freePorts(5, host)))
    } else cpSync(copy, this.#data, { recursive: true })
    this.#ports = JSON.parse(readFileSync(portsFile, 'utf8')) as number[]
    this.#cluster.clockAddresses = `${host}:${this.#ports[4]}`
    await this.revive()
  }

  /** Stops the servers, and copies their data. */
  async save(copy: string): Promise<void> {
    await this.#stop()
    cpSync(this.#data, copy, { recursive: true })
  }

  /** Starts the clock and those of the three servers that do not run, and removes the fourth. */
  async revive(): Promise<void> {
    await this.#reviveClock()
    await this.kill(this.#ports[3]!)
    const peers = ['--peers', this.ports.map((port) => `${host}:${port}`).join(',')]
    for (const port of this.ports) if (!this.#running.has(port)) await this.#startServer(port, peers)
    await this.#untilWhole()
  }

  /** Starts a fourth, empty server, and waits until it has copied the history. */
  async join(): Promise<void> {
    const port = this.#ports[3]!
    rmSync(this.dataOf(port), { recursive: true, force: true })
    await this.#startServer(port, ['-rh', host, '-rp', `${this.rootPort}`, '-s', 'bench'])
    await until(() => slowly(isHealthy(port)), 'the new server has the log', limitMs)
    const hasHistory = async (): Promise<boolean> =>
      ((await slowly(statusOf(port)))?.history as { toCopy?: number } | undefined)?.toCopy === 0
    await until(hasHistory, 'the new server has the history', limitMs)
  }

  async failOver(): Promise<void> {
    await this.kill(this.rootPort)
    await this.#untilWhole()
  }

  /** Kills the clock and the other servers, which the root cannot tell from being cut off. */
  async isolateRoot(): Promise<void> {
    await Promise.all(this.#ports.filter((port) => port !== this.rootPort).map((port) => this.kill(port)))
  }

  async kill(port: number): Promise<void> {
    const server = this.#running.get(port)
    if (server === undefined) return
    this.#running.delete(port)
    server.child.kill('SIGKILL')
    await server.ended
  }

  /** Waits for a server that was told to leave. */
  async untilGone(port: number): Promise<void> {
    const { child } = this.#running.get(port)!
    await until(() => (child.exitCode ?? child.signalCode) !== null, 'the server has left', limitMs)
    this.#running.delete(port)
    await this.#untilWhole()
  }

  /** The reports of the servers that run. */
  async ask(request: ProbeRequest): Promise<ProbeReport[]> {
    if (request !== 'read') this.#phase = request
    const reports = await Promise.all([...this.#probes.values()].map((probe) => probe(request)))
    return reports.filter((report) => report !== undefined)
  }

  /** Waits until the work that a request has left behind is done. @returns false if it goes on */
  async rest(withinMs = 60_000): Promise<boolean> {
    const totalMs = async (): Promise<number> =>
      (await this.ask('read')).reduce((sum, report) => sum + report.totalMs, 0)
    for (let untilMs = performance.now() + withinMs, before = await totalMs(); performance.now() < untilMs;) {
      await pause(200)
      const now = await totalMs()
      if (now - before < 200 * restingShare) return true
      before = now
    }
    return false
  }

  async end(): Promise<void> {
    this.#listener.close()
    await this.#cluster.end()
  }

  async #reviveClock(): Promise<void> {
    const port = this.#ports[4]!
    if (this.#running.has(port)) return
    this.#running.set(port, this.#cluster.launchClock(port, ['--file', join(this.#data, 'clock.json')]))
    await this.#cluster.untilHealthy(port)
  }

  async #stop(): Promise<void> {
    await Promise.all([...this.#running.keys()].map((port) => this.kill(port)))
  }

  async #untilWhole(): Promise<void> {
    const ports = this.running
    const isWhole = async (): Promise<boolean> => {
      const roles = await slowly(Promise.all(ports.map(async (port) => (await statusOf(port))?.role)))
      this.rootPort = ports[roles.indexOf('root')]!
      return (
        roles.filter((role) => role === 'root').length === 1 &&
        ports.every((port) => this.#probes.has(this.#running.get(port)!.child.pid!)) &&
        (await Promise.all(ports.map(isHealthy))).every(Boolean)
      )
    }
    await until(isWhole, 'the servers form one tree', limitMs)
  }

  async #startServer(port: number, joining: readonly string[]): Promise<void> {
    const probe = new URL(
      `probe.js?port=${(this.#listener.address() as AddressInfo).port}&phase=${this.#phase}`,
      import.meta.url,
    )
    const flags = [
      ...joining,
      ...['--operator-token', operatorToken],
      ...['--data', this.dataOf(port), ...(this.isStrict ? ['--strict'] : ['--data-sync', 'off'])],
      ...['--retention-bytes', `${this.logBytes}`, '--retention-age', '1d'],
      // A stall is to be measured, and must not cause a failover.
      ...['--silence-limit', '30s', '--client-silence', '1h', '--max-connections-per-address', '100000'],
    ]
    const letter = letterOf(this.#ports.indexOf(port))
    this.#cluster.setPort(letter, port)
    const options = { addressFlags: ['-lh', host], nodeFlags: ['--import', probe.href] }
    this.#running.set(port, await this.#cluster.launchServer(letter, undefined, flags, options))
  }

  async #probeConnected(socket: Socket): Promise<void> {
    const reader = createInterface(socket.setNoDelay().on('error', () => undefined))
    const lines = reader[Symbol.asyncIterator]()
    const next = async (): Promise<unknown> =>
      JSON.parse((await lines.next().catch(() => undefined))?.value ?? 'null') ?? undefined
    const pid = (await next()) as number
    socket.once('close', () => this.#probes.delete(pid))
    this.#probes.set(pid, (request) => {
      socket.write(`${request}\n`)
      return next() as Promise<ProbeReport | undefined>
    })
  }
}

/** Polling costs the servers CPU time, which counts towards the row. */
async function slowly<Value>(answer: Promise<Value>): Promise<Value> {
  return (await Promise.all([answer, pause(50)]))[0]
}
