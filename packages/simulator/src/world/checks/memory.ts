/**
 * Checks for memory leaks. During faults, the outbound queue, contacts and children stay within their limits. After
 * recovery, servers hold no departed clients, no phantom publishers, and no more log than retention requires.
 */
import { maxContacts, type LogIndex } from '@jwp/protocol'
import type { Inspection, ServerEvent } from '@jwp/server/core'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import type { World } from '../world.js'
import { Checker } from './checker.js'

/** The queue length at which a server applies backpressure, doubled to allow for entries in flight. */
const maxPending = 2 * 16_384
/**
 * How far a log may exceed its retention age and, below, its size. Retention runs only once a second, and servers may
 * have logged entries of their own since.
 */
const dropLagMs = 2_500
const latestBytes = 4_000
const lookEveryMs = 1_000

/** Records that a server had the log up to `index` at `atMs`, by its running time. */
interface Sighting {
  readonly index: LogIndex
  readonly atMs: number
}

export function whyTooManyClients(world: World): string | undefined {
  const programs = [
    ...world.clients,
    ...world.topicClients,
    ...world.mqttClients,
    ...world.workers,
    ...world.occupants,
    ...world.phones,
  ]
  const living =
    programs.filter((client) => client.isAlive).length +
    world.roomClients.length +
    world.members.length +
    world.counters.length +
    world.leaseClients.length +
    world.eventSources.length
  const clients = world.alive().reduce((sum, { core }) => sum + core.status().clients, 0)
  return clients > living ? `servers hold ${clients} clients, ${living} are alive` : undefined
}

export class MemoryBounds extends Checker implements Observer {
  readonly #seen = new Map<ServerProcess, Sighting[]>()
  readonly #bases = new Map<ServerProcess, LogIndex>()
  readonly #pausedMs = new Map<ServerProcess, number>()
  #terms = 0

  /** Forgets the ages of truncated entries, since new entries reuse their indexes. */
  serverReports(server: ServerProcess, event: ServerEvent): void {
    if (event.event === 'became-root') this.#terms++
    if (event.event !== 'entries-cut') return
    const kept = this.#seen.get(server)?.filter(({ index }) => index < event.from)
    if (kept !== undefined) this.#seen.set(server, kept)
  }

  /**
   * A snapshot may begin before the server's oldest entry. The server then gets dropped entries again, and their ages
   * restart.
   */
  serverTurnEnded(server: ServerProcess, { base }: Inspection): void {
    if (base < (this.#bases.get(server) ?? 0)) this.#seen.delete(server)
    this.#bases.set(server, base)
  }

  watch(): void {
    this.world.queue.after(lookEveryMs, () => {
      for (const server of this.world.alive()) this.#look(server)
      this.watch()
    })
  }

  /** Call after the cluster has been converged for a while: with a short retention, for longer than `dropLagMs`. */
  judge(isOneHistory: boolean): void {
    const world = this.world
    const { servers, roomClients } = world
    const programs = [...world.clients, ...world.topicClients]
    const runs = world.members.reduce((sum, member) => sum + member.runs, 0)
    // A client begins a new session only when the log has lost its old one: by expiry, or in a change of root.
    const mostEach =
      world.plan.limits?.sessionLifetimeMs === undefined ? (isOneHistory ? 1 : this.#terms) : Infinity
    const sessions = roomClients.reduce((sum, client) => sum + Math.min(client.sessions, mostEach), 0)
    const processes =
      world.phones.length +
      servers.length +
      programs.length +
      world.counters.length +
      world.leaseClients.length +
      sessions +
      runs
    const { limits } = world.plan
    // Retention is not checked if sessions can expire, because idle sessions then keep logging keep-alive entries. The
    // latest is always still in the log, and would look overdue if the clock was behind.
    const isJudged = limits?.sessionLifetimeMs === undefined
    // A backlog age keeps entries longer for offline users.
    const isInBacklogLonger = (limits?.backlogMs ?? 0) > 0
    const isRetentionDrawn =
      isJudged &&
      !isInBacklogLonger &&
      (limits?.retentionMs !== undefined || limits?.retentionBytes !== undefined)
    for (const server of world.alive()) {
      const status = server.core.status()
      const rows = server.core.inspect().presence().users.length
      const devices = world.users.filter(({ plan }) => plan.device !== undefined).length
      // Users with tokens are not registered.
      const named = world.plan.clients.filter(({ username }) => username !== undefined).length
      const users = world.plan.hasTokens === true ? named : status.users
      if (rows > users + devices) this.#complain(server, `has ${rows} rows of presence, for ${users} users`)
      this.#judgePublishers(server, processes)
      if (isRetentionDrawn) this.#judgeLog(server)
    }
    const why = whyTooManyClients(world)
    if (why !== undefined) this.accuse('memory is bounded', why)
  }

  /**
   * Checks that a server tracks exactly the unexpired publishers of its log. There can be at most one per server
   * process, client session, `skip` or `level` entry, and batch of revocations or finished jobs that a merge has copied.
   */
  #judgePublishers(server: ServerProcess, processes: number): void {
    const { publishers } = server.core.status()
    const { numbers, entries } = this.run.shadow.of(server)
    const named = [...numbers].filter(([, n]) => n > 0).map(([publisher]) => publisher)
    if (publishers !== named.length)
      this.#complain(server, `numbers ${publishers} publishers, its log names ${named.length}`)
    const kindsApart = ['skip', 'level', 'access', 'rule', 'account', 'group']
    const apart = entries.filter(
      ({ kind, publisher }) => kindsApart.includes(kind) && publisher.includes('/'),
    )
    const fresh = new Set(apart.map(({ publisher }) => publisher))
    const most = processes + named.filter((publisher) => fresh.has(publisher)).length
    if (publishers > most)
      this.#complain(server, `numbers ${publishers} publishers, there were ${most} in all`)
  }

  #look(server: ServerProcess): void {
    const { pending, contacts, children } = server.core.status()
    if (pending > maxPending) this.#complain(server, `has ${pending} entries waiting`)
    if (contacts > maxContacts) this.#complain(server, `knows ${contacts} contacts`)
    if (children.length > this.world.servers.length) this.#complain(server, `has ${children.length} children`)
    if (server.state === 'paused') this.#pausedMs.set(server, (this.#pausedMs.get(server) ?? 0) + lookEveryMs)
    this.#see(server)
  }

  /** The time without the server's pauses, since entries that arrive just before a pause begin to age after it. */
  #runningMs(server: ServerProcess): number {
    return this.world.elapsedMs - (this.#pausedMs.get(server) ?? 0)
  }

  #see(server: ServerProcess): void {
    const seen = this.#seen.get(server) ?? []
    // In strict mode an entry may wait long for its commit, and retention cannot drop it before then. So measure its
    // age from when it was applied.
    const index =
      this.world.plan.minInSync === undefined
        ? server.core.inspect().lastIndex
        : server.core.status().log.applied
    seen.push({ index, atMs: this.#runningMs(server) })
    this.#seen.set(server, seen)
  }

  #judgeLog(server: ServerProcess): void {
    const { retentionMs, retentionBytes } = server.options.limits
    const { log } = server.core.status()
    if (log.bytes > retentionBytes + latestBytes)
      this.#complain(server, `keeps ${log.bytes} bytes of log, ${retentionBytes} are asked for`)
    const { entryAt } = server.core.inspect()
    let oldest = log.first
    while (oldest < log.last && entryAt(oldest)?.kind === 'marker') oldest++
    const entry = entryAt(oldest)
    if (entry === undefined || entry.kind === 'marker') return
    const since = this.#seen.get(server)?.find(({ index }) => index >= oldest)
    const ageMs = since === undefined ? 0 : this.#runningMs(server) - since.atMs
    if (ageMs > retentionMs + dropLagMs)
      this.#complain(server, `keeps entry ${oldest}, ${Math.round(ageMs)} ms old, for ${retentionMs} ms`)
  }

  #complain(server: ServerProcess, what: string): void {
    this.accuse('memory is bounded', `${server.id} ${what}`)
  }
}
