/**
 * Checks that no client is told that a user is offline while that user follows a redirect to another server.
 *
 * The check uses what servers wrote to clients, and takes only the index of the new login from the log. Moves around a
 * server crash are excused, since that server's users count as offline.
 */
import type { ClientId, LogIndex, ServerCommand } from '@jwp/protocol'
import { delayedByFault, isDisturbed } from '../faults/disturbances.js'
import type { Observer } from '../observers.js'
import type { ClientProcess } from '../processes/client-process.js'
import type { ServerProcess } from '../processes/server-process.js'
import { simulatedTiming } from '../simulated-timing.js'
import { Checker } from './checker.js'
import type { ShadowLog } from './log-shadow.js'
import { PresenceModel, userOf } from './presence-model.js'
import { asciiOf } from './read-bytes.js'

/** A server failure, or a change to another connection of the user, may take this long to reach the log. */
const settledAfterMs = 3_000

interface Move {
  readonly username: string
  readonly from: ServerProcess
  readonly sentMs: number
  /** The redirecting server's applied index. */
  readonly after: LogIndex
}

interface Arrival extends Move {
  readonly to: ServerProcess
  readonly cameMs: number
}

export class QuietMoves extends Checker implements Observer {
  /** For each username, the client hosts that are logged in with it, and the server of each. */
  readonly #connected = new Map<string, Map<string, ServerProcess>>()
  /** By user: when a connection last ended other than by a redirect. */
  readonly #leftMs = new Map<string, number>()
  /** The hosts of clients that have ended. A late login of theirs closes at once, and may never reach the log. */
  readonly #ended = new Set<string>()
  readonly #moving = new Map<string, Move>()
  readonly #arrivals: Arrival[] = []
  readonly #offline: { readonly username: string; readonly index: LogIndex; readonly to: string }[] = []
  /** The number of moves that were checked. */
  judged = 0

  serverTells(server: ServerProcess, client: ClientId, command: ServerCommand): void {
    const host = server.peerOfClient(client)
    if (command.command === 'LOGIN_SUCCESS')
      this.#loggedIn(server, host, command.username ?? server.usernameOf(client))
    else if (command.command === 'REDIRECT') this.#redirected(server, host)
  }

  serverDelivers(server: ServerProcess, client: ClientId, lines: readonly Uint8Array[]): void {
    for (const line of lines) {
      // Most lines are not {"command":"PRESENCE"…, so test for its P before decoding.
      if (line[12] !== 0x50) continue
      const text = asciiOf(line)
      if (!text.startsWith('{"command":"PRESENCE"')) continue
      const { username, online, index } = JSON.parse(text) as Extract<ServerCommand, { command: 'PRESENCE' }>
      if (!online && index !== undefined)
        this.#offline.push({ username, index, to: server.peerOfClient(client) })
    }
  }

  clientEnded({ host }: ClientProcess): void {
    this.#ended.add(host)
    for (const [username, hosts] of this.#connected)
      if (hosts.delete(host)) this.#leftMs.set(username, this.world.queue.nowMs)
  }

  /** Call after the cluster has converged. */
  judge(log: ShadowLog): void {
    if (this.#arrivals.length === 0) return
    const { logins, freed } = new PresenceModel(log, log.entries.length)
    for (const { username, from, to, sentMs, cameMs, after } of this.#arrivals) {
      const login = logins.find(
        ({ home, name, index }) => home === to.id && userOf(name) === username && index > after,
      )
      if (login === undefined) continue
      const excuse = this.#excuse(sentMs - settledAfterMs, cameMs + settledAfterMs)
      if (!this.run.coverage.of('a redirected user stays online', 'moves').checksUnless(excuse)) continue
      this.judged++
      const told = this.#offline.find(
        (each) => each.username === username && each.index > after && each.index <= login.index,
      )
      // Deleting an account rightly reports its user as offline, even while it follows a redirect.
      if (told === undefined || freed.get(told.index) === username) continue
      this.accuse(
        'who moves has not gone',
        `${told.to} was told at ${told.index} that ${username} is offline, sent from ${from.id} to ${to.id} and there at ${login.index}`,
      )
      return
    }
  }

  #loggedIn(server: ServerProcess, host: string, username: string): void {
    const hosts = this.#connected.get(username) ?? new Map<string, ServerProcess>()
    this.#connected.set(username, hosts)
    const nowMs = this.world.queue.nowMs
    // A new login without a redirect means that the previous connection broke.
    if (hosts.has(host)) this.#leftMs.set(username, nowMs)
    hosts.set(host, server)
    const move = this.#moving.get(username)
    this.#moving.delete(username)
    if (
      move === undefined ||
      this.#ended.has(host) ||
      nowMs - move.sentMs > simulatedTiming.movedWithinMs / 2
    )
      return
    this.#arrivals.push({ ...move, to: server, cameMs: nowMs })
  }

  #redirected(from: ServerProcess, host: string): void {
    for (const [username, hosts] of this.#connected) {
      if (hosts.get(host) !== from) continue
      hosts.delete(host)
      const sentMs = this.world.queue.nowMs
      const isAlone = hosts.size === 0 && sentMs - (this.#leftMs.get(username) ?? -Infinity) > settledAfterMs
      if (!isAlone || username === 'anonymous') continue
      this.#moving.set(username, { username, from, sentMs, after: from.core.inspect().applied })
    }
  }

  #excuse(fromMs: number, toMs: number): string | undefined {
    if (this.#hasAnyDied(fromMs, toMs)) return 'a server crashed around that time'
    const period = [this.elapsedAt(fromMs), this.elapsedAt(toMs)] as const
    return isDisturbed(this.world.plan.faults, ...period)
      ? delayedByFault
      : this.run.forks.during(...period)?.excuse
  }

  /**
   * Whether a server crashed in this period. A graceful shutdown does not count, since it first logs its clients out.
   */
  #hasAnyDied(fromMs: number, toMs: number): boolean {
    const { servers } = this.world
    return servers.some(
      ({ isAskedToLeave, endedAtMs = Infinity }) =>
        !isAskedToLeave && endedAtMs >= fromMs && endedAtMs <= toMs,
    )
  }
}
