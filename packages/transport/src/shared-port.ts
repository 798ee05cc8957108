/** One TCP port for three protocols: looks at a connection's first bytes, puts them back, and hands it over. */
import {
  createServer as createHttpServer,
  type IncomingMessage,
  type Server as HttpServer,
  type ServerResponse,
} from 'node:http'
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net'
import {
  LineConnection,
  hasOrigin,
  hostOf,
  nameOf,
  type LineConnectionOptions,
  type TlsIdentity,
  TurnShare,
} from '@jwp/lines'
import { firstByteTimeoutMs, maxTokenBytes } from '@jwp/protocol'
import { acceptLink } from './accept-link.js'
import type { AddressRanges } from './address-ranges.js'
import { Admission, type AdmissionLimits } from './admission.js'
import { awaitFirstBytes } from './await-first-bytes.js'
import { dialectOf, isTls, isTlsForSure, isWholeTlsRecord, type Dialect } from './first-bytes.js'
import { FullPools } from './full-pools.js'
import { hasPassedProxy } from './http-access.js'
import { failRequest, HttpGate } from './http-gate.js'
import type { Link, LinkLimits } from './link.js'
import { defaultLinkLimits } from './net-link.js'
import { isProxyHeader } from './proxy-header.js'
import { noTlsHere, refuseSocket, type Refusal } from './refuse-socket.js'
import {
  flawOfPeer,
  TlsHandshakes,
  type HandshakeLimits,
  type TlsHandshakeHandlers,
} from './tls-handshakes.js'
import { SharedTextFrame } from './web-socket-frame.js'
import { WebSocketFraming } from './web-socket-framing.js'
import { answerHandshake, asksForWebSocket } from './web-socket-handshake.js'
import { headerWithinMs, takeProxyHeader } from './take-proxy-header.js'
import { pingOften } from './web-socket-pings.js'

export interface SharedPortHandlers {
  /** A process of the network has connected. Set the link's handlers before returning. */
  onLink(link: Link): void
  /**
   * A client has connected. Set the connection's handlers before returning.
   * @param isProxied it has come through a proxy, so it may be unable to reach the servers' own addresses
   */
  onLines(connection: LineConnection, isProxied: boolean): void
  /**
   * A process has connected that may not be one of ours: it shows no certificate of the network, or speaks no TLS. Tell it
   * in words that it understands; the link is closed afterwards.
   */
  onRefusedLink?(link: Link, info: string): void
  /** A pool is full, and a connection was refused: words for the log, once a minute at most for each pool. */
  onFull?(info: string): void
  /**
   * A client asks for a WebSocket, over which it would speak lines. Returns why it gets none, for people; undefined: `onLines`
   * follows. Absent: there are no WebSockets here.
   */
  whyNoWebSocket?(request: IncomingMessage): string | undefined
  /** Handling the input of one connection threw. That connection is closed; all others continue. */
  onError?(error: unknown): void
  /** Given to Node's HTTP server. */
  onHttp: NonNullable<Parameters<typeof createHttpServer>[1]>
}

export interface SharedPortOptions {
  /** Address to listen on; all by default. */
  readonly host?: string | undefined
  /** 0: any free port. */
  readonly port: number
  /** A forwarded port that leads here. Requests that name any other port than these two have passed a proxy. */
  readonly advertisedPort?: number | undefined
  /** A connection that says nothing for so long is closed, in milliseconds. Raise: idle peers hold sockets longer. */
  readonly firstByteTimeoutMs?: number
  readonly maxLineBytes?: number
  /** How often a WebSocket is pinged, in milliseconds. Default: 25,000. */
  readonly pingEveryMs?: number
  /** How long a request over HTTP may take to come in, in milliseconds, and how often that is looked at. */
  readonly httpTimeouts?: typeof defaultHttpTimeouts
  readonly linkLimits?: LinkLimits
  /** Undefined: no limit but the system's. */
  readonly admission?: AdmissionLimits | undefined
  /** Proxies: from there, and from nowhere else, connections begin with a header of the PROXY protocol. Default: none. */
  readonly proxies?: Pick<AddressRanges, 'has'> | undefined
  /** With it nothing but TLS is spoken, and links must show a certificate of its CA. Undefined: nothing but plain. */
  readonly tls?: TlsIdentity | undefined
  /** Of TLS handshakes; the usual ones by default. */
  readonly handshakes?: HandshakeLimits | undefined
}

/** The request line and headers, in bytes: the longest token, and Node's default for the rest. */
const maxHeaderSize = maxTokenBytes + 16_384

/** A request that trickles in holds its socket no longer than this, in milliseconds. */
const defaultHttpTimeouts = {
  keepAliveTimeout: 5_000,
  headersTimeout: 10_000,
  requestTimeout: 30_000,
  connectionsCheckingInterval: 5_000,
}

/**
 * Connections that are not admitted, and hear why or may yet turn out to be links: so many at most, and an eighth of the files
 * that are kept for links. Further ones are closed without a word, or the oldest are for those that may be links.
 */
const mostInLobby = 64
/** They have to say something within this time, and to take our answer in, in milliseconds. */
const turnAwayWithinMs = 1_000

/** The client library takes `not decided` for what it is: no judgement on the client. */
const busy = (info: string): Refusal => ({
  command: 'LOGIN_FAILED',
  status: '503 Service Unavailable',
  info: `not decided: ${info}`,
})

/** One for all: a function made where it is needed keeps all that was in reach there for as long as the socket lives. */
const ignore = (): void => undefined

const socketOptions = {
  allowHalfOpen: true,
  noDelay: true,
  // A peer that vanished without a word (a pulled cable) would hold its socket for ever: after a minute of silence
  // the system asks.
  keepAlive: true,
  keepAliveInitialDelay: 60_000,
}

export class SharedPort {
  readonly #server: Server
  readonly #http: HttpServer
  readonly #handlers: SharedPortHandlers
  readonly #options: SharedPortOptions
  readonly #sockets = new Set<Socket>()
  /** Connections whose protocol is not known yet. */
  readonly #undecided = new Set<Socket>()
  readonly #admission: Admission | undefined
  /**
   * Connections that were refused and are about to learn why, or links that are not authenticated yet. The oldest is
   * first.
   */
  readonly #lobby = new Set<Socket>()
  readonly #lobbyPlaces: number
  /**
   * Connections that were refused as clients, by `nameOf`, and why: links and health checks come through the lobby.
   */
  readonly #noClients = new Map<string, string>()
  /** Links that have proved that they are ours, by `nameOf`. */
  readonly #proved = new Set<string>()
  readonly #fullPools = new FullPools()
  /** Clients and HTTP are read in these; links are not. */
  readonly #turns = new TurnShare()
  /** For all clients with a WebSocket. */
  readonly #textFrame = new SharedTextFrame()
  /** Undefined: TLS is not spoken. */
  readonly #tls: TlsHandshakes | undefined

  private constructor(options: SharedPortOptions, handlers: SharedPortHandlers) {
    this.#options = options
    this.#handlers = handlers
    this.#admission = options.admission && new Admission(options.admission)
    const reserve = options.admission?.unauthenticated?.reserve
    this.#lobbyPlaces = Math.max(2, Math.min(mostInLobby, Math.floor((reserve ?? Infinity) / 8)))
    // Without a listener for 'upgrade', every version of Node treats an Upgrade header as part of an ordinary request. So
    // a client that offers h2c (Java, curl --http2) is answered over HTTP/1.1, and WebSockets begin in the same handler.
    this.#http = createHttpServer(
      { ...(options.httpTimeouts ?? defaultHttpTimeouts), maxHeaderSize },
      (request, response) => {
        const gate = request.socket as unknown as HttpGate
        // A server must accept a whole URL as the target (RFC 9112, section 3.2.2).
        request.url = request.url?.replace(/^https?:\/\/[^/?]*\/?/i, '/')
        if (handlers.whyNoWebSocket !== undefined && asksForWebSocket(request)) {
          const socket = gate.release()
          return this.#contain(socket, () => {
            this.#upgrade(request, socket)
          })
        }
        try {
          gate.begins(request, response)
          handlers.onHttp(request, response)
        } catch (error) {
          failRequest(response, error)
        }
      },
    )
    // It never listens itself, and only this makes it enforce its timeouts.
    this.#http.emit('listening')
    if (options.tls !== undefined) {
      const handshakes: TlsHandshakeHandlers = {
        onSecure: (socket) => {
          this.#awaitDialect(socket, (dialect) => {
            this.#handOver(socket, dialect, dialect === 'net-ipc' ? flawOfPeer(socket) : undefined)
          })
        },
        onFull: (pool) => {
          this.#reportFull(pool)
        },
      }
      this.#tls = new TlsHandshakes(options.tls, handshakes, options.handshakes)
    }
    this.#server = createServer(socketOptions, (socket) => {
      this.#meet(socket)
    })
  }

  /**
   * @throws with the code EADDRINUSE, EACCES or EADDRNOTAVAIL when the port cannot be had.
   */
  static async listen(options: SharedPortOptions, handlers: SharedPortHandlers): Promise<SharedPort> {
    const shared = new SharedPort(options, handlers)
    const server = shared.#server
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject)
      server.listen(
        { port: options.port, ...(options.host === undefined ? {} : { host: options.host }) },
        () => {
          server.off('error', reject)
          resolve()
        },
      )
    })
    // Later errors (too many open files) concern single connections, not the port.
    server.on('error', () => undefined)
    return shared
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port
  }

  get connectionCount(): number {
    return this.#sockets.size
  }

  /**
   * A request over HTTP acts as a client until its answer has ended, and counts as one. Returns why it may not, for people;
   * undefined: it may.
   * @param isStream the answer goes on until the other end goes
   */
  admitAsClient(request: IncomingMessage, response: ServerResponse, isStream: boolean): string | undefined {
    const refusal = this.#whyNoClient(request.socket)
    if (refusal !== undefined) return refusal.info
    response.once('close', () => {
      this.#admission?.clientLeft()
    })
    if (isStream) (request.socket as unknown as HttpGate).answersWithoutEnd()
    return undefined
  }

  /** Shown from now on. Only where TLS is spoken already. */
  renewTls(identity: TlsIdentity): void {
    this.#tls?.renew(identity)
  }

  /** For connections that come from now on. */
  limit(limits: Partial<AdmissionLimits>): void {
    this.#admission?.limit(limits)
  }

  /** Stops listening; open connections live on. */
  stopListening(): void {
    this.#server.close()
  }

  /** Stops listening and ends every connection. */
  close(): void {
    this.#server.close()
    this.#http.close()
    for (const socket of this.#sockets) socket.destroy()
  }

  /** Stops listening and gives the connections this long to say their last words, in milliseconds. */
  async drain(limitMs: number): Promise<void> {
    this.#server.close()
    this.#http.closeIdleConnections()
    for (const socket of this.#undecided) socket.destroy()
    if (this.#sockets.size > 0) {
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, limitMs)
        for (const socket of this.#sockets) {
          socket.once('close', () => {
            if (this.#sockets.size > 0) return
            clearTimeout(timer)
            resolve()
          })
        }
      })
    }
    this.close()
  }

  /** Every connection begins here, which is the place to count them. */
  #meet(socket: Socket): void {
    this.#sockets.add(socket)
    socket.once('close', () => {
      this.#sockets.delete(socket)
    })
    if (this.#options.proxies?.has(hostOf(socket)) === true) this.#meetProxy(socket)
    else this.#admit(socket)
  }

  /** Whose connection it is shows only behind the header. */
  #meetProxy(socket: Socket): void {
    const proxy = hostOf(socket)
    this.#undecided.add(socket)
    const decided = (): void => void this.#undecided.delete(socket)
    socket.once('close', decided)
    const { firstByteTimeoutMs: withinMs = headerWithinMs } = this.#options
    takeProxyHeader(socket, withinMs, {
      onTaken: () => {
        decided()
        this.#admit(socket)
      },
      onAbsent: () => {
        this.#reportFull(`${proxy} is in --proxy-protocol-from, and has sent no PROXY protocol header`)
        this.#awaitDialect(socket, (dialect) => {
          const info = `this server requires a PROXY protocol header from ${proxy}`
          this.#refuse(socket, dialect, info)
        })
      },
      onBroken: (info) => {
        this.#reportFull(`${proxy} sent an invalid PROXY protocol header (${info})`)
      },
    })
  }

  #admit(socket: Socket): void {
    const admission = this.#admission
    if (admission === undefined) return this.#begin(socket)
    const host = hostOf(socket)
    // A socket that is closed has no name any more.
    const name = nameOf(socket)
    const verdict = admission.opened(host, performance.now())
    socket.once('close', () => {
      this.#noClients.delete(name)
      admission.closed(host, performance.now(), this.#proved.delete(name))
    })
    if (verdict.ok) {
      if (verdict.waitMs === 0) this.#begin(socket)
      else this.#beginLater(socket, verdict.waitMs)
      return
    }
    this.#reportFull(verdict.pool)
    if (verdict.mayBeLink === true) this.#mayBeLink(socket, verdict.info)
    else this.#turnAway(socket, verdict.info)
  }

  #reportFull(pool: string): void {
    const words = this.#fullPools.turnedAway(pool, performance.now())
    if (words !== undefined) this.#handlers.onFull?.(words)
  }

  /** A link is let in, and so is HTTP: how we are is asked most when we are full. Both speak at once, so the oldest goes if there are too many. */
  #mayBeLink(socket: Socket, info: string): void {
    const [oldest] = this.#lobby
    if (this.#lobby.size >= this.#lobbyPlaces) this.#leaveLobby(oldest!).destroy()
    this.#noClients.set(nameOf(socket), info)
    this.#enterLobby(socket)
    this.#begin(socket)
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

  /** A client that connects too fast is not read before its turn, and so slows down by itself. */
  #beginLater(socket: Socket, waitMs: number): void {
    socket.on('error', ignore)
    const timer = setTimeout(() => {
      this.#begin(socket)
    }, waitMs)
    socket.once('close', () => {
      clearTimeout(timer)
    })
  }

  /**
   * With a reason, if the peer speaks at once, without TLS, and few others are being refused: answering must not cost
   * what the limit saves.
   */
  #turnAway(socket: Socket, info: string): void {
    if (this.#tls !== undefined || this.#lobby.size >= this.#lobbyPlaces) {
      socket.on('error', ignore)
      socket.destroy()
      return
    }
    this.#enterLobby(socket)
    const timer = setTimeout(() => socket.destroy(), turnAwayWithinMs)
    socket.once('close', () => {
      clearTimeout(timer)
    })
    this.#awaitDialect(socket, (dialect) => {
      // A server would take words for a final no.
      if (dialect === 'net-ipc') socket.destroy()
      else refuseSocket(socket, dialect, busy(info))
    })
  }

  #begin(socket: Socket): void {
    const tls = this.#tls
    if (tls === undefined) this.#meetPlain(socket)
    else {
      this.#awaitFirstBytes(
        socket,
        (first) => {
          if (isProxyHeader(first)) return 'proxied'
          if (isTls(first) === false) return dialectOf(first)
          return isWholeTlsRecord(first) ? 'tls' : undefined
        },
        (told) => {
          if (told === 'proxied') this.#refuseProxy(socket)
          else if (told === 'tls') tls.take(socket, this.#admission?.isTrusted(hostOf(socket)) === true)
          else this.#refuse(socket, told, 'this server speaks TLS only: connect with TLS')
        },
      )
    }
  }

  #meetPlain(socket: Socket): void {
    this.#awaitFirstBytes(
      socket,
      (first) => {
        if (isProxyHeader(first)) return 'proxied'
        const dialect = dialectOf(first)
        if (dialect !== 'write-utf' || isTls(first) === false) return dialect
        // As a message it would be a long one, so more of it is on its way.
        return isTlsForSure(first) ? 'tls' : first.length < 3 ? undefined : dialect
      },
      (told) => {
        if (told === 'proxied') this.#refuseProxy(socket)
        else if (told === 'tls') noTlsHere(socket)
        else this.#handOver(socket, told, undefined)
      },
    )
  }

  /** Who is not known as a proxy could claim any address. */
  #refuseProxy(socket: Socket): void {
    const from = hostOf(socket)
    // It was reset before we saw its address, as health checks of proxies are: nothing says that it is a stranger.
    if (from === '') return void socket.destroy()
    this.#reportFull(`${from} has sent a PROXY protocol header, and is not in --proxy-protocol-from`)
    this.#refuse(socket, 'lines', `this server does not accept a PROXY protocol header from ${from}`)
  }

  #awaitDialect(socket: Socket, onTold: (dialect: Dialect) => void): void {
    this.#awaitFirstBytes(socket, dialectOf, onTold)
  }

  #awaitFirstBytes<Told extends string>(
    socket: Socket,
    tell: (first: Buffer) => Told | Dialect | undefined,
    onTold: (told: Told | Dialect) => void,
  ): void {
    this.#undecided.add(socket)
    const timer = setTimeout(() => socket.destroy(), this.#options.firstByteTimeoutMs ?? firstByteTimeoutMs)
    const decided = (): void => {
      this.#undecided.delete(socket)
      clearTimeout(timer)
    }
    socket.once('close', decided)
    // Until the socket has an owner, its errors are ignored.
    socket.on('error', ignore)
    awaitFirstBytes(socket, tell, (told) => {
      socket.off('close', decided)
      decided()
      this.#contain(socket, () => {
        onTold(told)
      })
    })
  }

  #contain(socket: Socket, handle: () => void): void {
    try {
      handle()
    } catch (error) {
      this.#reportError(error)
      socket.destroy()
    }
  }

  readonly #reportError = (error: unknown): void => {
    this.#handlers.onError?.(error)
  }

  /** @param flaw why the peer may not be a process of the network; undefined: it may be */
  #handOver(socket: Socket, dialect: Dialect, flaw: string | undefined): void {
    if (flaw !== undefined) return this.#refuse(socket, dialect, flaw)
    const name = nameOf(socket)
    const host = hostOf(socket)
    switch (dialect) {
      case 'net-ipc':
        acceptLink(
          socket,
          this.#options.linkLimits ?? defaultLinkLimits,
          (link) => {
            this.#handlers.onLink(link)
          },
          () => {
            this.#tls?.proved(host)
            this.#linkProved(name)
          },
        )
        return
      case 'http':
        this.#http.emit('connection', new HttpGate(socket, this.#turns, this.#reportError))
        socket.resume()
        return
      case 'lines':
      case 'write-utf': {
        const refusal = this.#whyNoClient(socket)
        if (refusal === undefined) this.#takeClient(socket, { dialect })
        else refuseSocket(socket, dialect, refusal)
      }
    }
  }

  /** A client has come. Call `#takeClient` in the same turn if there is no reason against it. */
  #whyNoClient(socket: Socket): Refusal | undefined {
    const noClients = this.#noClients.get(nameOf(socket))
    if (noClients !== undefined) return busy(noClients)
    const verdict = this.#admission?.clientCame() ?? { ok: true }
    if (verdict.ok) return undefined
    this.#reportFull(verdict.pool)
    return busy(verdict.info)
  }

  #takeClient(
    socket: Socket,
    options: Pick<LineConnectionOptions, 'dialect' | 'framing'>,
    isProxied = false,
  ): void {
    socket.once('close', () => {
      this.#admission?.clientLeft()
    })
    const { maxLineBytes } = this.#options
    const connection = new LineConnection(socket, {
      ...options,
      turns: this.#turns,
      onError: this.#reportError,
      ...(maxLineBytes === undefined ? {} : { maxLineBytes }),
    })
    this.#handlers.onLines(connection, isProxied || hasOrigin(socket))
    socket.resume()
  }

  /** An HTTP request asks for a WebSocket. */
  #upgrade(request: IncomingMessage, socket: Socket): void {
    socket.on('error', ignore)
    if (socket.destroyed) return
    const answer = answerHandshake(request)
    const info = typeof answer === 'string' ? this.#handlers.whyNoWebSocket?.(request) : undefined
    const refusal =
      typeof answer !== 'string'
        ? answer
        : info === undefined
          ? this.#whyNoClient(socket)
          : { status: '403 Forbidden' as const, info }
    if (refusal !== undefined) return refuseSocket(socket, 'http', { command: 'INVALID_MESSAGE', ...refusal })
    socket.write(answer as string)
    pingOften(socket, this.#options.pingEveryMs)
    const framing = new WebSocketFraming(socket, this.#textFrame, this.#options.maxLineBytes)
    this.#takeClient(
      socket,
      { dialect: 'lines', framing },
      hasPassedProxy(request, [socket.localPort, this.#options.advertisedPort]),
    )
  }

  /** An authenticated link is not counted as unauthenticated, and is not pushed out by others. */
  #linkProved(name: string): void {
    this.#noClients.delete(name)
    for (const socket of this.#lobby) if (nameOf(socket) === name) this.#lobby.delete(socket)
    if (this.#admission === undefined || this.#proved.has(name)) return
    this.#proved.add(name)
    this.#admission.proved()
  }

  #refuse(socket: Socket, dialect: Dialect, info: string): void {
    if (dialect !== 'net-ipc')
      return refuseSocket(socket, dialect, { command: 'INVALID_MESSAGE', status: '400 Bad Request', info })
    acceptLink(socket, this.#options.linkLimits ?? defaultLinkLimits, (link) => {
      this.#handlers.onRefusedLink?.(link, info)
      link.close()
    })
  }
}
