/**
 * Checks redirects: no client is sent to a server that has been dead for a while, no client with a session is bounced
 * between servers, and once loads are even, a client is redirected only because one has arrived or left. An anonymous
 * plain client, which cannot resume, is redirected only at its login. For a graceful shutdown, the only check is that
 * the target has not been dead or shutting down for a while.
 */
import type { ClientId, ServerCommand } from '@jwp/protocol'
import type { ServerEvent } from '@jwp/server/core'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import { simulatedTiming } from '../simulated-timing.js'
import { Checker } from './checker.js'

/** How long a server may still redirect to a peer that has died, perhaps with its reply in flight. */
const noticedWithinMs = simulatedTiming.silenceLimitMs
/**
 * A server that shuts down waits this long for its peers' replies, and a peer may begin its own shutdown after
 * replying.
 */
const answersWithinMs = simulatedTiming.leaveWaitMs / 2
/**
 * Redirects allowed in quick succession: one at login, one further, and one if the target turns out to be overloaded.
 */
const maxRedirects = 3
/** Two more redirects are allowed while servers are crashing or restarting. */
const maxRedirectsDuringCrashes = 5
const redirectWindowMs = 1_000
/** A redirect at login waits for the answers of up to three other servers. */
const atLoginWithinMs = 3 * simulatedTiming.attachTimeoutMs

/** Such a server must move all its clients. `disk-moves.ts` checks that its disk really is slow. */
const isEmptying = ({ core }: ServerProcess): boolean =>
  core.drainProgress.isOn || core.status().diskStalled === true

export class Redirects extends Checker implements Observer {
  /** When the last server at this endpoint ended. */
  readonly #endedMs = new Map<string, number>()
  /** When the server at each endpoint began to shut down. */
  readonly #leavingMs = new Map<string, number>()
  readonly #redirectedMs = new Map<string, number[]>()
  readonly #loggedInMs = new Map<string, number>()
  #isCalm = false
  /**
   * Clients that have logged in on their own since the load became balanced, and so may be redirected once. `#sent` has
   * those that are following such a redirect.
   */
  readonly #came = new Set<string>()
  readonly #sent = new Set<string>()
  /** Connections that have broken since then. Each leaves a vacancy, which one client of any server may be sent to fill. */
  #vacancies = 0

  /** Starts the idle period, in which the load is balanced and no faults occur. */
  expectCalm(): void {
    this.#isCalm = true
  }

  serverEnded({ options: { address } }: ServerProcess): void {
    this.#endedMs.set(`${address.host}:${address.port}`, this.world.elapsedMs)
  }

  serverStarted({ options: { address } }: ServerProcess): void {
    this.#leavingMs.delete(`${address.host}:${address.port}`)
  }

  serverReports({ options: { address } }: ServerProcess, report: ServerEvent): void {
    if (report.event === 'leaving')
      this.#leavingMs.set(`${address.host}:${address.port}`, this.world.elapsedMs)
    if (this.#isCalm && report.event === 'disconnect' && report.reason === 'connection-closed')
      this.#vacancies++
  }

  serverTells(server: ServerProcess, client: ClientId, command: ServerCommand): void {
    const name = server.peerOfClient(client)
    // Even after the load is balanced, an earlier fault may break a connection. The client's new login can leave one
    // server with two clients more than another, so allow it one redirect.
    if (this.#isCalm && command.command === 'LOGIN_SUCCESS' && !this.#sent.delete(name)) this.#came.add(name)
    if (command.command === 'LOGIN_SUCCESS')
      this.#loggedInMs.set(`${server.id} ${client}`, this.world.elapsedMs)
    if (command.command !== 'REDIRECT') return
    if (server.isAskedToLeave) return this.#judgeLeaver(server, name, command)
    const target = `${command.hostname}:${command.port}`
    const nowMs = this.world.elapsedMs
    if (this.#isCalm) {
      if (!this.#came.delete(name) && !this.#fillsVacancy())
        this.#complain(`${server.id} sends ${name} to ${target}, though all was even`)
      this.#sent.add(name)
    }
    const deadForMs = nowMs - (this.#endedMs.get(target) ?? Infinity)
    // A draining server redirects only after all the peers that it asked have answered or timed out, so its target may
    // have been dead for that whole timeout.
    const limitMs = server.core.drainProgress.isOn ? simulatedTiming.attachTimeoutMs : noticedWithinMs
    if (this.world.serverAt(target) === undefined && !(deadForMs <= limitMs))
      this.#complain(`${server.id} sends ${name} to ${target}, dead for ${Math.round(deadForMs)} ms`)
    const stayedMs = nowMs - (this.#loggedInMs.get(`${server.id} ${client}`) ?? nowMs)
    if (stayedMs > atLoginWithinMs && this.#isAnonymousAndPlain(name) && !isEmptying(server))
      this.#complain(
        `${server.id} moves ${name}, which cannot resume, ${Math.round(stayedMs)} ms after its login`,
      )
    if (!this.#resumesSession(name)) return
    const told = [...(this.#redirectedMs.get(name) ?? []), nowMs].filter(
      (ms) => nowMs - ms < redirectWindowMs,
    )
    this.#redirectedMs.set(name, told)
    const most = this.#hasRecentCrash(nowMs) ? maxRedirectsDuringCrashes : maxRedirects
    if (told.length > most)
      this.#complain(`${name} is sent on ${told.length} times within ${redirectWindowMs} ms`)
  }

  #fillsVacancy(): boolean {
    if (this.#vacancies === 0) return false
    this.#vacancies--
    return true
  }

  #judgeLeaver(
    server: ServerProcess,
    name: string,
    { hostname, port }: Extract<ServerCommand, { command: 'REDIRECT' }>,
  ): void {
    const target = `${hostname}:${port}`
    const { elapsedMs } = this.world
    const sinceMs = this.#leavingMs.get(target) ?? this.#endedMs.get(target) ?? Infinity
    const isThere = this.world.serverAt(target) !== undefined && !this.#leavingMs.has(target)
    if (!isThere && !(elapsedMs - sinceMs <= answersWithinMs))
      this.#complain(
        `${server.id} leaves and sends ${name} to ${target}, gone or going for ${elapsedMs - sinceMs} ms`,
      )
  }

  /**
   * Whether the limit on redirects applies to this client, which requires that it resumes a session. A redirect's
   * target reserves a slot, and recognises the client by its session. Without one, another client can take the slot, so
   * the client may be redirected any number of times. Login-only clients (`visitor`) follow no redirects.
   */
  #resumesSession(name: string): boolean {
    const program = this.world.plan.clients.find((client) => client.name === name)?.program
    return program === 'library' || program === 'independent'
  }

  #isAnonymousAndPlain(name: string): boolean {
    const client = this.world.plan.clients.find((each) => each.name === name)
    return client?.program === 'plain' && client.username === undefined
  }

  #hasRecentCrash(nowMs: number): boolean {
    return [...this.#endedMs.values()].some((endedMs) => nowMs - endedMs < 2 * redirectWindowMs)
  }

  #complain(what: string): void {
    this.accuse('balance does no harm', what)
  }
}
