/**
 * Checks the handling of credentials. A client with a password must resume its session with a login ticket, which lets
 * the server skip hashing, but only for the current password. A login with a token must be renewed before it expires,
 * and must last as long as the client was told, and no longer.
 */
import type { ClientCommand, ClientId, ServerCommand } from '@jwp/protocol'
import type { Inspection } from '@jwp/server/core'
import type { Observer } from '../observers.js'
import type { ClientProcess } from '../processes/client-process.js'
import type { ServerProcess } from '../processes/server-process.js'
import { longestTokenMs, tokenGraceMs } from '../processes/token-issuer.js'
import { Checker } from './checker.js'

/** The library waits at least 400 ms between renewals. */
const shortestRenewedMs = 500

interface Grant {
  readonly username: string
  /** The token's expiry, on the server's clock. */
  expiresMs: number
}

export class Credentials extends Checker implements Observer {
  readonly #grants = new Map<ServerProcess, Map<ClientId, Grant>>()
  /**
   * For each client, the last server response that announced when its login expires. It is removed when the client
   * renews or logs in again.
   */
  readonly #unrenewed = new Map<ClientProcess, ServerCommand>()
  readonly judged = { tickets: 0, renewals: 0, expiredTokens: 0, errorPages: 0 }

  clientSays(client: ClientProcess, command: ClientCommand): void {
    if (command.command === 'RENEW' || command.command === 'LOGIN') this.#unrenewed.delete(client)
    if (command.command !== 'LOGIN' || command.features?.includes('tickets') !== true) return
    if (command.resume === undefined || command.secret === undefined) return
    if (command.ticket === undefined)
      this.accuse('a session resumes without a password hash', `${client.host} has no ticket`)
  }

  serverSkipsHash(server: ServerProcess, isPasswordRight: boolean): void {
    this.judged.tickets++
    if (!isPasswordRight)
      this.accuse('a ticket does not replace the password', `${server.id} accepts a wrong one`)
  }

  clientHears(client: ClientProcess, command: ServerCommand): void {
    if (command.command !== 'LOGIN_SUCCESS' && command.command !== 'RENEW_SUCCESS') return
    const { expiresInMs = 0 } = command
    this.#unrenewed.set(client, command)
    if (expiresInMs < shortestRenewedMs) return
    this.world.queue.after(expiresInMs, () => {
      if (client.isLoggedIn && this.#unrenewed.get(client) === command)
        this.accuse('a token is renewed before it expires', `${client.host} has not tried`)
    })
  }

  serverTells(server: ServerProcess, client: ClientId, command: ServerCommand): void {
    if (this.world.plan.hasTokens !== true) return
    const grants = this.#grants.get(server) ?? new Map<ClientId, Grant>()
    this.#grants.set(server, grants)
    const grant = grants.get(client)
    if (command.command === 'LOGIN_SUCCESS' && command.username !== undefined)
      grants.set(client, { username: command.username, expiresMs: this.#expiry(server, command) })
    if (command.command === 'RENEW_SUCCESS' && grant !== undefined) {
      this.judged.renewals++
      grant.expiresMs = this.#expiry(server, command)
    }
    if (command.command !== 'LOGIN_FAILED') return
    if (command.code === 'bad-token') this.judged.expiredTokens++
    if (command.code === 'bad-credentials') this.judged.errorPages++
    if (command.code === 'login-expired' && grant !== undefined && server.nowMs < grant.expiresMs)
      this.accuse('a renewed login stays open', `${server.id} ends that of ${grant.username} early`)
  }

  serverTurnEnded(server: ServerProcess, { members }: Inspection): void {
    const grants = this.#grants.get(server)
    if (grants === undefined || !server.isAlive) return
    for (const { username, rules } of members()) {
      if (rules === undefined) continue
      const lasts = (grant: Grant): boolean =>
        grant.username === username && server.nowMs <= grant.expiresMs + tokenGraceMs + 1
      if (![...grants.values()].some(lasts))
        this.accuse('a login ends with its token', `${username} is still in at ${server.id}`)
    }
  }

  #expiry(server: ServerProcess, { expiresInMs = Infinity }: { readonly expiresInMs?: number }): number {
    if (expiresInMs > longestTokenMs)
      this.accuse('a login ends with its token', `${server.id} grants ${expiresInMs} ms`)
    return server.nowMs + expiresInMs
  }
}
