/**
 * One TCP port for all protocols: detects each connection's protocol from its first bytes, and passes it to that
 * handler.
 */
import type { X509Certificate } from 'node:crypto'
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
import { maxFinishedLineBytes, maxTokenBytes, type RefusalCode } from '@jwp/protocol'
import { AcceptBursts } from './accept-bursts.js'
import { acceptLink } from './accept-link.js'
import type { AddressRanges } from './address-ranges.js'
import type { AdmissionLimits } from './admission.js'
import type { Dialect } from './first-bytes.js'
import { hasPassedProxy, isForwarded } from './http-access.js'
import { failRequest, HttpGate } from './http-gate.js'
import type { Link, LinkLimits } from './link.js'
import { listenOnAll, type ListenHosts } from './listen-hosts.js'
import { defaultLinkLimits } from './net-link.js'
import { PortAdmission } from './port-admission.js'
import { ProtocolDetection } from './protocol-detection.js'
import type { PublicIdentity } from './public-certificate.js'
import { ignoreError, refuseSocket } from './refuse-socket.js'
import type { HandshakeLimits } from './tls-handshakes.js'
import { DeflateAllowance, offersDeflate } from './web-socket-deflate.js'
import { SharedTextFrame } from './web-socket-frame.js'
import { WebSocketFraming } from './web-socket-framing.js'
import {
  answerHandshake,
  asksForWebSocket,
  mqttSubprotocolOf,
  splitSubprotocolOf,
} from './web-socket-handshake.js'
import { startPinging } from './web-socket-pings.js'

export interface SharedPortHandlers {
  /** A server or tool has opened a link. Set the link's handlers before returning. */
  onLink(link: Link): void
  /**
   * A client has connected. Set the connection's handlers before returning.
   * @param isProxied it has come through a proxy, so it may be unable to reach the servers' own addresses
   */
  onLines(connection: LineConnection, isProxied: boolean): void
  /** An MQTT client has connected: set `onBytes`. Absent: MQTT is not recognised. */
  onMqtt?(connection: LineConnection): void
  /**
   * A link was refused because it has no cluster certificate or does not use TLS. Send the reason in the link's
   * protocol; it is closed afterwards.
   */
  onRefusedLink?(link: Link, info: string): void
  /** A client was refused before it reached a handler. The dialect `tls` means that its TLS handshake failed. */
  onRefusedClient?(refusal: {
    readonly address: string
    readonly dialect: Exclude<Dialect, 'net-ipc'> | 'tls'
    readonly code: RefusalCode
    readonly info: string
  }): void
  /** A connection was refused at a limit. `info` is a log message, sent at most once a minute per limit. */
  onFull?(info: string): void
  /**
   * Checks a WebSocket upgrade request. Returns a reason to refuse it, or undefined to proceed to `onLines`. If absent,
   * WebSockets are disabled.
   */
  whyNoWebSocket?(request: IncomingMessage): string | undefined
  /** Handling the input of one connection threw. That connection is closed; all others continue. */
  onError?(error: unknown): void
  /** The request listener for Node's HTTP server. */
  onHttp: NonNullable<Parameters<typeof createHttpServer>[1]>
}

export interface SharedPortOptions {
  /** The address or addresses to listen on (see `listenHostsOf`); all by default. */
  readonly host?: string | ListenHosts
  /** 0: any free port. */
  readonly port: number
  /** An additional port that serves the same protocols. */
  readonly secondPort?: number | undefined
  /** Set this to `port` or `secondPort` to accept unencrypted MQTT over TCP there, although `tls` is set. */
  readonly plainMqttPort?: number | undefined
  /**
   * An external port that is forwarded to this one. A WebSocket request that names neither it nor the listening port is
   * assumed to have come through a proxy.
   */
  readonly advertisedPort?: number | undefined
  /**
   * A new connection that sends nothing for this long is closed. A higher value lets idle peers hold sockets longer.
   */
  readonly firstByteTimeoutMs?: number
  readonly maxLineBytes?: number
  /** The largest MQTT packet, which a WebSocket message must be able to hold. */
  readonly mqttMaxPacketBytes?: number
  /** How often a WebSocket is pinged, in milliseconds. Default: 25,000. */
  readonly pingEveryMs?: number
  /** The HTTP server's timeouts, and how often they are checked, in milliseconds. */
  readonly httpTimeouts?: typeof defaultHttpTimeouts
  readonly linkLimits?: LinkLimits
  /** The connection limits. If undefined, only the system's apply. */
  readonly admission?: AdmissionLimits | undefined
  /** Addresses whose connections must start with a PROXY protocol header. No others may send one. Default: none. */
  readonly proxies?: Pick<AddressRanges, 'has'> | undefined
  /** Accept only TLS, and require links to present a certificate from this CA. Undefined for plain TCP only. */
  readonly tls?: TlsIdentity | undefined
  /**
   * With `tls`: the CAs of client certificates. Such a certificate identifies a user, and is never accepted for a
   * server link.
   */
  readonly clientCa?: readonly X509Certificate[] | undefined
  /** With `tls`: the certificate for clients that ask for one of its names. It admits nobody. */
  readonly publicTls?: PublicIdentity | undefined
  /** Limits on TLS handshakes (default: `defaultHandshakeLimits`). */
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

const socketOptions = {
  allowHalfOpen: true,
  noDelay: true,
  // TCP keep-alive starts after a minute of silence, or a peer that vanished (a pulled cable) would hold its socket
  // forever.
  keepAlive: true,
  keepAliveInitialDelay: 60_000,
}

export class SharedPort {
  readonly #servers: Server[] = []
  readonly #http: HttpServer
  readonly #handlers: SharedPortHandlers
  readonly #options: SharedPortOptions
  readonly #sockets = new Set<Socket>()
  readonly #admission: PortAdmission
  readonly #detection: ProtocolDetection
  /** The per-turn time budget for reading clients and HTTP. Links are exempt. */
  readonly #turns = new TurnShare()
  readonly #healthTurns = new TurnShare({ turnMs: 2 })
  readonly #bursts = new AcceptBursts(this.#turns)
  /** Frame caches shared by all WebSocket clients. */
  readonly #textFrame = new SharedTextFrame()
  readonly #splitTextFrame = new SharedTextFrame('split-text')
  readonly #binaryFrame = new SharedTextFrame('binary')
  readonly #deflateAllowance = new DeflateAllowance()

  private constructor(options: SharedPortOptions, handlers: SharedPortHandlers) {
    this.#options = options
    this.#handlers = handlers
    this.#admission = new PortAdmission(options.admission, {
      hasTls: options.tls !== undefined,
      onAdmitted: (socket) => this.#detection.detect(socket),
      awaitDialect: (socket, onKnown) => this.#detection.awaitDialect(socket, onKnown),
      onFull: (info) => handlers.onFull?.(info),
      refuse: this.#refuseClient,
    })
    this.#detection = new ProtocolDetection({
      ...options,
      admission: this.#admission,
      afterAccepting: this.#bursts.after,
      onFailedHandshake: (address, info) =>
        handlers.onRefusedClient?.({ address, dialect: 'tls', code: 'malformed', info }),
      handOver: (socket, dialect, certificateError) => this.#handOver(socket, dialect, certificateError),
      refuse: (socket, dialect, info, code) => this.#refuse(socket, dialect, info, code),
      contain: (socket, handle) => this.#contain(socket, handle),
    })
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
    // The HTTP server never listens itself, but only starts enforcing its timeouts on this event.
    this.#http.emit('listening')
  }

  /** @throws EADDRINUSE, EACCES or EADDRNOTAVAIL if the port cannot be bound */
  static async listen(options: SharedPortOptions, handlers: SharedPortHandlers): Promise<SharedPort> {
    const shared = new SharedPort(options, handlers)
    try {
      await shared.#listen(options.port)
      if (options.secondPort !== undefined) await shared.#listen(options.secondPort)
    } catch (error) {
      shared.close()
      throw error
    }
    return shared
  }

  async #listen(port: number): Promise<void> {
    const { host } = this.#options
    const create = (): Server => createServer(socketOptions, (socket) => this.#accept(socket))
    const servers = await listenOnAll(typeof host === 'string' ? [host] : host, port, create)
    // Later errors (too many open files) concern single connections, not the port.
    for (const server of servers) this.#servers.push(server.on('error', () => undefined))
  }

  get port(): number {
    return (this.#servers[0]!.address() as AddressInfo).port
  }

  get connectionCount(): number {
    return this.#sockets.size
  }

  /**
   * Schedules a call after the socket reads of this event-loop iteration. While new connections are queued, it waits
   * briefly for them to be accepted. Use it for long work, which would otherwise delay each of them.
   */
  afterAccepting(call: () => void): void {
    this.#bursts.after(call)
  }

  /**
   * Counts an HTTP request as a client until its response ends. Returns the reason if it is refused, otherwise
   * undefined.
   * @param isStream the response continues until the peer disconnects
   */
  admitAsClient(request: IncomingMessage, response: ServerResponse, isStream: boolean): string | undefined {
    const refusal = this.#admission.whyNoClient(request.socket)
    if (refusal !== undefined) return refusal.info
    response.once('close', this.#admission.clientLeft)
    if (isStream) (request.socket as unknown as HttpGate).startStreaming()
    return undefined
  }

  /**
   * Replaces the TLS identity for new connections. Has no effect on a port without TLS.
   * @param publicTls if absent, everyone is shown `identity`
   */
  renewTls(identity: TlsIdentity, clientCa = this.#options.clientCa, publicTls?: PublicIdentity): void {
    this.#detection.tls?.renew({ tls: identity, clientCa, publicTls })
  }

  /** Changes the admission limits for new connections. */
  limit(limits: Partial<AdmissionLimits>): void {
    this.#admission.limit(limits)
  }

  /** Stops listening; open connections live on. */
  stopListening(): void {
    for (const server of this.#servers) server.close()
  }

  /** Stops listening and ends every connection. */
  close(): void {
    this.stopListening()
    this.#http.close()
    for (const socket of this.#sockets) socket.destroy()
  }

  /** Stops listening, gives open connections up to `limitMs` to finish, and then closes them. */
  async drain(limitMs: number): Promise<void> {
    this.stopListening()
    this.#http.closeIdleConnections()
    this.#detection.closeUndecided()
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

  /** The entry point for every accepted socket. */
  #accept(socket: Socket): void {
    this.#bursts.accepted()
    this.#sockets.add(socket)
    // Use `on` rather than `once`, which costs 200 more bytes per socket. 'close' is emitted only once anyway.
    socket.on('close', () => {
      this.#sockets.delete(socket)
    })
    if (this.#options.proxies?.has(hostOf(socket)) === true) this.#detection.readProxyHeader(socket)
    else this.#admission.admit(socket)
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

  /** @param certificateError why the peer's certificate does not allow a link, if that is so */
  #handOver(socket: Socket, dialect: Dialect, certificateError: string | undefined): void {
    if (certificateError !== undefined) return this.#refuse(socket, dialect, certificateError)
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
            this.#detection.tls?.authenticated(host)
            this.#admission.linkAuthenticated(name)
          },
        )
        return
      case 'http':
        return this.#takeHttp(socket)
      case 'mqtt':
      case 'lines':
      case 'write-utf': {
        const refusal = this.#admission.whyNoClient(socket)
        if (refusal === undefined)
          this.#takeClient(socket, {
            dialect: dialect === 'mqtt' && !this.#handlers.onMqtt ? 'write-utf' : dialect,
          })
        else this.#refuseClient(socket, dialect, refusal)
      }
    }
  }

  readonly #refuseClient: typeof refuseSocket = (socket, dialect, refusal) => {
    const { code = 'malformed', info } = refusal
    this.#handlers.onRefusedClient?.({ address: hostOf(socket), dialect, code, info })
    refuseSocket(socket, dialect, refusal)
  }

  #takeHttp(socket: Socket): void {
    const address = hostOf(socket)
    const gate = new HttpGate(socket, {
      turns: this.#turns,
      healthTurns: this.#healthTurns,
      onHealthCheck: () => this.#detection.tls?.checkedHealth(address),
      reportError: this.#reportError,
    })
    // Node's server answers a request that it cannot parse, and destroys the connection with the parser's error.
    gate.on('error', ({ code = '' }: NodeJS.ErrnoException) => {
      if (!code.startsWith('HPE_')) return
      const info = `invalid HTTP request (${code})`
      this.#handlers.onRefusedClient?.({ address, dialect: 'http', code: 'malformed', info })
    })
    this.#http.emit('connection', gate)
    socket.resume()
  }

  #takeClient(
    socket: Socket,
    options: Pick<LineConnectionOptions, 'dialect' | 'framing' | 'isForwarded'>,
    isProxied = false,
  ): void {
    socket.on('close', this.#admission.clientLeft)
    const { maxLineBytes } = this.#options
    const connection = new LineConnection(socket, {
      ...options,
      turns: this.#turns,
      onError: this.#reportError,
      // Close an MQTT connection as soon as the client half-closes it, so that its will message is not delayed.
      ...(options.dialect === 'mqtt' && { halfOpenMs: 0 }),
      ...(maxLineBytes === undefined ? {} : { maxLineBytes }),
    })
    if (options.dialect === 'mqtt') this.#handlers.onMqtt!(connection)
    else this.#handlers.onLines(connection, isProxied || hasOrigin(socket))
    socket.resume()
  }

  /** An HTTP request asks for a WebSocket. */
  #upgrade(request: IncomingMessage, socket: Socket): void {
    socket.on('error', ignoreError)
    if (socket.destroyed) return
    const mqtt = this.#handlers.onMqtt && mqttSubprotocolOf(request)
    const split = splitSubprotocolOf(request)
    const compresses = mqtt === undefined && offersDeflate(request)
    const answer = answerHandshake(request, mqtt ?? split, compresses)
    const info = typeof answer === 'string' ? this.#handlers.whyNoWebSocket?.(request) : undefined
    const refusal =
      typeof answer !== 'string'
        ? answer
        : info === undefined
          ? this.#admission.whyNoClient(socket)
          : { status: '403 Forbidden' as const, info, code: 'forbidden' as const }
    if (refusal !== undefined)
      return this.#refuseClient(socket, 'http', { command: 'INVALID_MESSAGE', ...refusal })
    socket.write(answer as string)
    startPinging(socket, this.#options.pingEveryMs)
    const maxMqttMessageBytes = Math.max(maxFinishedLineBytes, this.#options.mqttMaxPacketBytes ?? 0)
    const framing =
      mqtt === undefined
        ? new WebSocketFraming(
            socket,
            split === undefined ? this.#textFrame : this.#splitTextFrame,
            this.#options.maxLineBytes,
            compresses ? this.#deflateAllowance : undefined,
          )
        : new WebSocketFraming(socket, this.#binaryFrame, maxMqttMessageBytes)
    this.#takeClient(
      socket,
      { dialect: mqtt === undefined ? 'lines' : 'mqtt', framing, isForwarded: isForwarded(request) },
      hasPassedProxy(request, [socket.localPort, this.#options.advertisedPort]),
    )
  }

  #refuse(socket: Socket, dialect: Dialect, info: string, code?: RefusalCode): void {
    if (dialect !== 'net-ipc')
      return this.#refuseClient(socket, dialect, {
        command: 'INVALID_MESSAGE',
        status: '400 Bad Request',
        info,
        code,
      })
    acceptLink(socket, this.#options.linkLimits ?? defaultLinkLimits, (link) => {
      this.#handlers.onRefusedLink?.(link, info)
      link.close()
    })
  }
}
