/** Applies a port's connection limits to its sockets: admits them, delays them, or rejects them with a reason. */
import { unavailable } from '@jwp/protocol'
import type { Socket } from 'node:net'
import { hostOf, nameOf } from '@jwp/lines'
import { Admission, type AdmissionLimits } from './admission.js'
import type { Dialect } from './first-bytes.js'
import { FullPools } from './full-pools.js'
import { ignoreError, type refuseSocket, type Refusal } from './refuse-socket.js'

export interface PortAdmissionNeeds {
  readonly hasTls: boolean
  readonly onAdmitted: (socket: Socket) => void
  readonly awaitDialect: (socket: Socket, onKnown: (dialect: Dialect) => void) => void
  /** Called with a log message when a limit is reached, at most once a minute per limit. */
  readonly onFull: (info: string) => void
  readonly refuse: typeof refuseSocket
}

/**
 * The most over-limit connections to keep open, in a set called the lobby. They wait there to be sent a refusal, or to
 * authenticate as server links. The lobby is also capped at an eighth of the reserved file descriptors. When it is
 * full, a possible link evicts the oldest entry, and any other connection is closed silently.
 */
const maxLobbySize = 64

/** The time that a refused connection has to send its first bytes and read the refusal. */
const refuseWithinMs = 1_000

const busy = (info: string): Refusal => ({
  command: 'LOGIN_FAILED',
  status: '503 Service Unavailable',
  ...unavailable(info),
})

export class PortAdmission {
  readonly #needs: PortAdmissionNeeds
  readonly #admission: Admission | undefined
  /**
   * Over-limit connections that are kept open to be sent a refusal, or because they may be server links. Oldest first.
   */
  readonly #lobby = new Set<Socket>()
  readonly #lobbyCapacity: number
  /**
   * Over-limit connections that are admitted only as server links or health checks, keyed by `nameOf`. The value is the
   * refusal to send if one turns out to be a client.
   */
  readonly #noClients = new Map<string, string>()
  /** Authenticated links, by `nameOf`. */
  readonly #authenticated = new Set<string>()
  readonly #fullPools = new FullPools()

  constructor(limits: AdmissionLimits | undefined, needs: PortAdmissionNeeds) {
    this.#needs = needs
    this.#admission = limits && new Admission(limits)
    const reserve = limits?.unauthenticated?.reserve
    this.#lobbyCapacity = Math.max(2, Math.min(maxLobbySize, Math.floor((reserve ?? Infinity) / 8)))
  }

  limit(limits: Partial<AdmissionLimits>): void {
    this.#admission?.limit(limits)
  }

  isTrusted(socket: Socket): boolean {
    return this.#admission?.isTrusted(hostOf(socket)) === true
  }

  readonly clientLeft = (): void => this.#admission?.clientLeft()

  admit(socket: Socket): void {
    const admission = this.#admission
    if (admission === undefined) return this.#needs.onAdmitted(socket)
    const host = hostOf(socket)
    // Take the name now, since a closed socket no longer has an address.
    const name = nameOf(socket)
    const verdict = admission.opened(host, performance.now())
    socket.on('close', () => {
      this.#noClients.delete(name)
      admission.closed(host, performance.now(), this.#authenticated.delete(name))
    })
    if (verdict.ok) {
      if (verdict.waitMs === 0) this.#needs.onAdmitted(socket)
      else this.#beginLater(socket, verdict.waitMs)
      return
    }
    this.report(verdict.pool)
    if (verdict.mayBeLink === true) this.#mayBeLink(socket, verdict.info)
    else this.#refuse(socket, verdict.info)
  }

  report(pool: string): void {
    const message = this.#fullPools.turnedAway(pool, performance.now())
    if (message !== undefined) this.#needs.onFull(message)
  }

  /**
   * Provisionally admits an over-limit connection, because server links and HTTP health checks must work under
   * overload. If too many are waiting, the oldest is closed: a real link or health check would have sent its data
   * immediately.
   */
  #mayBeLink(socket: Socket, info: string): void {
    const [oldest] = this.#lobby
    if (this.#lobby.size >= this.#lobbyCapacity) this.#leaveLobby(oldest!).destroy()
    this.#noClients.set(nameOf(socket), info)
    this.#enterLobby(socket)
    this.#needs.onAdmitted(socket)
  }

  #enterLobby(socket: Socket): void {
    this.#lobby.add(socket)
    socket.once('close', () => {
      this.#lobby.delete(socket)
    })
  }

  #leaveLobby(socket: Socket): Socket {
    this.#lobby.delete(socket)
    return socket
  }

  /** Delays reading from a client that connects too fast, which slows it down. */
  #beginLater(socket: Socket, waitMs: number): void {
    socket.on('error', ignoreError)
    const timer = setTimeout(() => {
      this.#needs.onAdmitted(socket)
    }, waitMs)
    socket.once('close', () => {
      clearTimeout(timer)
    })
  }

  /**
   * Refuses a connection. The reason is sent only if that is cheap: the port has no TLS, few other over-limit
   * connections are open, and the peer sends its first bytes promptly. Otherwise the socket is just closed.
   */
  #refuse(socket: Socket, info: string): void {
    if (this.#needs.hasTls || this.#lobby.size >= this.#lobbyCapacity) {
      socket.on('error', ignoreError)
      socket.destroy()
      return
    }
    this.#enterLobby(socket)
    const timer = setTimeout(() => socket.destroy(), refuseWithinMs)
    socket.once('close', () => {
      clearTimeout(timer)
    })
    this.#needs.awaitDialect(socket, (dialect) => {
      // Close a server link without a reason, because the dialling server would treat an explicit refusal as permanent.
      if (dialect === 'net-ipc') socket.destroy()
      else this.#needs.refuse(socket, dialect, busy(info))
    })
  }

  /** Checks the client limit. An admitted client counts until `clientLeft` is called. */
  whyNoClient(socket: Socket): Refusal | undefined {
    const noClients = this.#noClients.get(nameOf(socket))
    if (noClients !== undefined) return busy(noClients)
    const verdict = this.#admission?.clientCame() ?? { ok: true }
    if (verdict.ok) return undefined
    this.report(verdict.pool)
    return busy(verdict.info)
  }

  /**
   * Records that a link has authenticated. It stops counting towards the unauthenticated limit, and new connections can
   * no longer evict it.
   */
  linkAuthenticated(name: string): void {
    this.#noClients.delete(name)
    for (const socket of this.#lobby) if (nameOf(socket) === name) this.#lobby.delete(socket)
    if (this.#admission === undefined || this.#authenticated.has(name)) return
    this.#authenticated.add(name)
    this.#admission.proved()
  }
}
