/**
 * Checks liveness as stated in docs/reference/guarantees.md: while a fault lasts, the servers that can still work must
 * resume service within a time limit, and keep serving. Each server has a probe client, and counts as serving when that
 * client has logged in, published, and received its own message, which takes a commit. Which servers can still work is
 * derived from the simulated links and processes, and from the in-sync set stored at the clock server.
 */
import type { Observer } from '../observers.js'
import type { ClientProcess } from '../processes/client-process.js'
import type { PlainClient } from '../processes/plain-client.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'
import { Connectivity } from './connectivity.js'

/** The time within which service must resume after any fault begins or ends. */
const recoveryMs = 10_000
/** The time within which service must resume after one server of a healthy cluster has failed. */
const failoverMs = 3_000
/** With replicated clocks, that time extends to this long after an election of etcd would have ended. */
const afterElectionMs = 1_000
/** A cluster counts as healthy this long after its last fault. */
const calmMs = 1_000
/**
 * The longest permitted interruption once service has resumed, measured as the age of the last message that a server's
 * probe client got back.
 */
const longestGapMs = 1_000
const diskTimeoutMs = 5_000
const sampleEveryMs = 50

const resumes = 'commits resume and clients are served within 10 s'
const failsOver = 'commits resume within 3 s of the failure of one server'
const keepsClients = 'the other servers of a strict cluster keep their clients when one fails'
const growsBack = 'the in-sync set grows back within 10 s'

/** A time during which no fault begins or ends. */
interface Period {
  readonly connectivity: Connectivity
  readonly fromMs: number
  /** The period began with the failure of one server in a healthy cluster. */
  readonly isFailover: boolean
  /**
   * Extra time allowed for recovery around a disk hang, since a server may take `--disk-timeout` to notice both the
   * hang and its end.
   */
  readonly extraMs: number
  /** The servers whose probe clients were being served when the period began, and the number of their connection. */
  readonly connected: ReadonlyMap<ServerProcess, readonly [probe: PlainClient, life: number]>
  /** The cases already added to the coverage statistics in this period, so that repeated samples count once. */
  readonly counted: Set<string>
}

export class Liveness extends Checker implements Observer {
  #period: Period | undefined
  /** When a disk was last seen to hang. */
  #hungMs = -Infinity
  /** Publish times, by probe client and message number. */
  readonly #publishedMs = new Map<string, number>()
  /** By server name: when the latest message that has come back to its probe was published. */
  readonly #servedMs = new Map<string, number>()

  /** By server name: its probe client, once a message has come back to it. */
  readonly #probes = new Map<string, PlainClient>()

  /** Servers whose configured parent has been paused ever since they started, with that parent. */
  readonly #starting = new Map<ServerProcess, ServerProcess>()

  watch(): void {
    for (const { isProbe, servers } of this.world.plan.clients)
      if (isProbe === true) this.#servedMs.set(servers[0]!, -Infinity)
    if (this.#servedMs.size > 0) this.#sample()
  }

  serverStarted(server: ServerProcess): void {
    const parent = this.#servedMs.size > 0 ? this.world.server(server.options.remote?.name ?? '') : undefined
    if (parent?.state === 'paused') this.#starting.set(server, parent)
  }

  clientPublished({ host }: ClientProcess, n: number): void {
    if (this.#servedMs.size > 0) this.#publishedMs.set(`${host} ${n}`, this.world.elapsedMs)
  }

  plainDelivered(client: PlainClient, text: string): void {
    const { host, voice } = client
    if (this.#servedMs.size === 0 || !text.startsWith(`${voice} `)) return
    const { isProbe, servers } = this.world.plan.clients.find(({ name }) => name === host)!
    if (isProbe !== true) return
    this.#probes.set(servers[0]!, client)
    this.#servedMs.set(servers[0]!, this.#publishedMs.get(`${host} ${text.split(' ').at(-1)}`)!)
  }

  #sample(): void {
    const { queue, plan, elapsedMs } = this.world
    // The probe clients stop publishing when the fault phase ends.
    if (elapsedMs >= plan.harmMs) return
    queue.after(sampleEveryMs, () => this.#sample())
    for (const [server, parent] of this.#starting)
      if (parent.state !== 'paused') this.#starting.delete(server)
    const period = (this.#period = this.#currentPeriod())
    const ageMs = elapsedMs - period.fromMs - period.extraMs
    const limitMs = Math.max(failoverMs, (plan.clockReplicas?.electionMs ?? 0) + afterElectionMs)
    if (period.isFailover && ageMs >= limitMs) this.#checkFailover(period)
    if (period.isFailover && plan.minInSync !== undefined) this.#checkClientsKept(period)
    if (ageMs < recoveryMs) return
    this.#checkService(period)
    if (plan.minInSync !== undefined && plan.recordHome === undefined) this.#checkMembers(period)
  }

  #currentPeriod(): Period {
    const { plan, elapsedMs } = this.world
    const before = this.#period
    const connectivity = new Connectivity(this.world)
    if (connectivity.hasHungDisk) this.#hungMs = elapsedMs
    if (connectivity.fingerprint === before?.connectivity.fingerprint) return before
    const isFailover =
      before?.connectivity.mesh.length === plan.servers.length &&
      elapsedMs >= before.fromMs + calmMs &&
      connectivity.mesh.length === plan.servers.length - 1
    const extraMs = Math.max(0, this.#hungMs + diskTimeoutMs - elapsedMs)
    const connected = new Map<ServerProcess, readonly [PlainClient, number]>()
    for (const server of connectivity.healthy) {
      const probe = this.#probes.get(server.host)
      const isServed = this.#servedMs.get(server.host)! >= elapsedMs - longestGapMs
      if (probe?.endpoint !== undefined && isServed) connected.set(server, [probe, probe.life])
    }
    return { connectivity, fromMs: elapsedMs, isFailover, extraMs, connected, counted: new Set() }
  }

  #checkClientsKept(period: Period): void {
    const { connectivity, connected, fromMs } = period
    const able = this.#ableToServe(connectivity)
    for (const server of connectivity.mesh) {
      const [probe, life] = connected.get(server) ?? []
      if (probe === undefined) continue
      this.#count(period, keepsClients, 'cases, one per server and failure', server.id, able.includes(server))
      if (able.includes(server) && probe.life !== life)
        this.accuse(
          keepsClients,
          `${server.id} has disconnected its client after the failure at ${fromMs} ms`,
        )
    }
  }

  #checkFailover(period: Period): void {
    const { connectivity, fromMs } = period
    const able = this.#ableToServe(connectivity).filter((server) => connectivity.mesh.includes(server))
    if (!able.every(({ host }) => this.#servedMs.has(host))) return
    this.#count(period, failsOver, 'failures', '', able.length > 0)
    if (able.length > 0 && able.every(({ host }) => this.#servedMs.get(host)! < fromMs))
      this.accuse(failsOver, `nothing published since ${fromMs} ms is committed`)
  }

  #checkService(period: Period): void {
    const able = this.#ableToServe(period.connectivity)
    for (const server of period.connectivity.healthy) {
      const servedMs = this.#servedMs.get(server.host)
      if (servedMs === undefined) continue
      this.#count(
        period,
        resumes,
        'cases, one per healthy server and period of unchanged faults',
        server.id,
        able.includes(server),
      )
      if (able.includes(server) && servedMs < this.world.elapsedMs - longestGapMs)
        this.accuse(
          resumes,
          `${server.id} last served at ${Math.round(servedMs)} ms; the faults last changed at ${period.fromMs} ms`,
        )
    }
  }

  #checkMembers(period: Period): void {
    const { mesh } = period.connectivity
    if (mesh.length === 0) return
    const isAble = this.#ableToServe(period.connectivity).includes(mesh[0]!)
    this.#count(period, growsBack, 'periods of unchanged faults', '', isAble)
    const expected = Math.min(mesh.length, this.world.plan.maxChildren + 1)
    const { length } = mesh.filter((server) => this.world.isMember(server))
    if (isAble && length < expected) this.accuse(growsBack, `${length} of ${expected} servers are members`)
  }

  #ableToServe(connectivity: Connectivity): readonly ServerProcess[] {
    const { minInSync } = this.world.plan
    if (minInSync === undefined)
      return connectivity.reachableFrom(connectivity.healthy.filter((each) => !this.#starting.has(each)))
    return connectivity.reachableFrom(
      connectivity.healthy.filter(
        (each) => this.world.isMember(each) && connectivity.isInQuorum(each, minInSync),
      ),
    )
  }

  /** Counts a case once per period, although every sample checks it. */
  #count({ counted }: Period, guarantee: string, unit: string, key: string, isAble: boolean): void {
    if (counted.has(guarantee + key)) return
    counted.add(guarantee + key)
    const excuse =
      this.world.plan.minInSync === undefined
        ? 'a starting server waited for its paused -rp'
        : 'no quorum was reachable (a member, the clock and --min-in-sync servers)'
    this.run.coverage.of(guarantee, unit).checksUnless(isAble ? undefined : excuse)
  }
}
