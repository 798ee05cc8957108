/**
 * Starts a clock process, which issues ranges of timestamps to servers and answers GET_TIME from any client. It keeps
 * its state on disk, or in etcd if it is replicated.
 */
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { clockOptions, clockPeersOptions } from '@jwp/clock-server/options'
import { clockProtocolVersions, softwareVersion, type ClockAddress } from '@jwp/protocol'
import type { RecordRequest } from '@jwp/protocol/internal'
import { defaultHost, faultAmong, settingsFrom, type GivenOptions, type Options } from '@jwp/protocol/options'
import { certificateWarning, contextOf, type TlsIdentity } from '@jwp/lines'
import {
  defaultAdmissionLimits,
  loadPromClient,
  SharedPort,
  unauthenticatedLimit,
  type Link,
} from '@jwp/transport'
import { stateFolder, FileAddonUnavailable, reachesNetwork, type ListenHosts } from '@jwp/transport/internal'
import { ClientLinks } from './client-links.js'
import { CeilingFileError } from './ceiling-file.js'
import type { ClockEngine, LeadershipState } from './clock-engine.js'
import { clockHostsOf } from './clock-hosts.js'
import { ClockLog, type ClockLogSettings } from './clock-log.js'
import { CertificateExpiry } from '@jwp/transport/internal'
import { clockMetrics } from './clock-metrics.js'
import { credentialsFault } from './etcd/check-credentials.js'
import { FileClock } from './file-clock.js'
import { answerTime } from './get-time.js'
import { httpRoutes } from './http-routes.js'
import { whyNoMember } from './membership.js'
import { PeerClock } from './peer-clock.js'
import { RecordKeepers } from './record-keepers.js'

/**
 * The options of `startClock`. The scalar ones are described in `core/clock-options.ts`, and the structured ones here.
 */
export interface ClockProcessOptions extends GivenOptions<Omit<typeof clockOptions, 'listenPort'>> {
  /** Port for servers, `GET_TIME` and HTTP alike. 0: any free one. */
  readonly listenPort: number
  /** If set, the clock is one of several replicas that share their state through etcd. */
  readonly peers?: ClockPeersOptions | undefined
  /** Accept only TLS, and require servers to present a certificate from this CA. Default: plain TCP only. */
  readonly tls?: TlsIdentity | undefined
  readonly log?: ClockLogSettings | undefined
}

export interface ClockPeersOptions extends GivenOptions<typeof clockPeersOptions> {
  /** Base addresses of the members of one etcd, such as `http://127.0.0.1:2379`. */
  readonly etcd: readonly string[]
  /** For `https://` addresses: the CA of etcd, and a client certificate with its key. Default: Node's CAs, and none. */
  readonly tls?: { readonly [Part in 'ca' | 'cert' | 'key']?: Buffer | string | undefined } | undefined
  /**
   * Where servers reach this clock. Without `bindHost`, a network address makes it listen on all interfaces. Default: the
   * address it is bound to, else `localhost`, and its port.
   */
  readonly advertised?: ClockAddress | undefined
}

/** A clock that cannot start. `code` is for programs, the message for people. */
export class CannotStartClock extends Error {
  constructor(
    readonly code: 'port-in-use' | 'cannot-listen' | 'file' | 'bad-option' | 'tls',
    message: string,
  ) {
    super(message)
  }
}

export interface RunningClock {
  readonly port: number
  status(): object
  /** Writes a line to the log. */
  note(info: string): void
  warn(info: string): void
  /**
   * Replaces the TLS identity for new connections.
   * @throws Error if the certificate or key is invalid or they do not match. Nothing changes in that case
   */
  renewTls(tls: TlsIdentity): void
  stop(): Promise<{ exitCode: number; info: string }>
  /** Resolves when the clock has stopped, for any reason. */
  readonly stopped: Promise<{ exitCode: number; info: string }>
}

/** @throws CannotStartClock */
export async function startClock(options: ClockProcessOptions): Promise<RunningClock> {
  const shell = new ClockShell(options)
  await shell.start()
  return shell
}

const refusalsLoggedEveryMs = 60_000

class ClockShell implements RunningClock {
  readonly #expiry = new CertificateExpiry()
  readonly #options: ClockProcessOptions
  readonly #log: ClockLog
  readonly #clients = new ClientLinks(
    (input) => {
      this.#engine?.handle(input)
    },
    (request, link) => this.#askRecord(request, link),
    (request, link) => this.#whyNotAdmitted(request, link),
  )
  #records: RecordKeepers | undefined
  #port!: SharedPort
  /** Set during start-up, before the first request. */
  #engine: ClockEngine | undefined
  #ending = false
  #refusalLoggedMs = -Infinity
  #resolveStopped!: (reason: { exitCode: number; info: string }) => void
  readonly stopped = new Promise<{ exitCode: number; info: string }>((resolve) => {
    this.#resolveStopped = resolve
  })

  constructor(options: ClockProcessOptions) {
    this.#options = options
    this.#log = new ClockLog(options.log)
  }

  get port(): number {
    return this.#port.port
  }

  status(): object {
    const engine = this.#engine
    return {
      role: 'clock',
      version: softwareVersion,
      protocol: clockProtocolVersions,
      port: this.port,
      servers: this.#clients.size,
      ...engine?.about,
      ...engine?.state,
    }
  }

  async start(): Promise<void> {
    const { peers, file, bindHost, tls } = this.#options
    checkValues(clockOptions, this.#options, ['peers', 'tls', 'log'])
    if (peers !== undefined) {
      checkPeers(peers)
      // Load it now: on a busy machine that takes longer than a lease, so the first /metrics request could cost the
      // leadership.
      loadPromClient()
    }
    checkTls(tls)
    const hosts = clockHostsOf(bindHost, peers?.advertised?.host, tls)
    this.#port = await this.#listen(hosts)
    if (peers !== undefined) this.#joinPeers(peers)
    else await this.#openFile(file ?? defaultCeilingPath(this.port))
    const warning = tls && certificateWarning(tls, Date.now())
    if (warning !== undefined) this.#log.warn(warning)
    this.#log.info(`listening on port ${this.port}`, { port: this.port, ...this.#engine?.about })
    if (!reachesNetwork(hosts))
      this.#log.info('only this machine can connect; --bind admits servers on others')
  }

  note(info: string): void {
    this.#log.info(info)
  }

  warn(info: string): void {
    this.#log.warn(info)
  }

  renewTls(tls: TlsIdentity): void {
    contextOf(tls)
    this.#port.renewTls(tls)
    if (this.#options.tls !== undefined) this.#expiry.set({ tls: tls.cert, ca: tls.ca })
  }

  async stop(): Promise<{ exitCode: number; info: string }> {
    await this.#end({ exitCode: 0, info: 'stopped' })
    return this.stopped
  }

  #whyNotAdmitted(request: unknown, { remoteHost }: Link): string | undefined {
    const { tls, secret } = this.#options
    const info = whyNoMember({ hasTls: tls !== undefined, secret }, remoteHost, request)
    if (info !== undefined && performance.now() >= this.#refusalLoggedMs + refusalsLoggedEveryMs) {
      this.#refusalLoggedMs = performance.now()
      this.#log.warn(`refused ${remoteHost}: ${info}`)
    }
    return info
  }

  #askRecord(request: RecordRequest, link: Link): void {
    if (this.#engine === undefined || this.#ending) return
    this.#records ??= new RecordKeepers(this.#engine.records)
    this.#records.ask(request, {
      answer: (result) => {
        link.send({ ...result })
        link.flush()
      },
    })
  }

  #joinPeers(peers: ClockPeersOptions): void {
    const place = peers.advertised ?? { host: hostOf(this.#options.bindHost), port: this.port }
    const { key, leaseMs, user, password } = settingsFrom(clockPeersOptions, peers)
    const engine = new PeerClock({
      id: `${place.host}:${place.port}#${randomBytes(6).toString('hex')}`,
      place,
      endpoints: peers.etcd,
      credentials: { user, password, tls: peers.tls },
      key,
      leaseMs,
      answer: (asker, message) => {
        this.#clients.answer(asker, message)
      },
      log: this.#log,
    })
    this.#engine = engine
    engine.start()
  }

  async #openFile(path: string): Promise<void> {
    try {
      const clock = new FileClock({
        path,
        answer: (asker, message) => {
          this.#clients.answer(asker, message)
        },
        onFailure: (info) => void this.#end({ exitCode: 1, info }),
      })
      this.#engine = clock
      await clock.checkWritable()
      if (clock.loss !== undefined) this.#log.warn(clock.loss)
    } catch (error) {
      this.#port.close()
      const known = error instanceof CeilingFileError || error instanceof FileAddonUnavailable
      throw new CannotStartClock(
        'file',
        known
          ? error.message
          : `cannot store the clock file: ${(error as Error).message} (choose another location with --file or --data)`,
      )
    }
  }

  async #end(reason: { exitCode: number; info: string }): Promise<void> {
    if (this.#ending) return
    this.#ending = true
    this.#clients.closeAll()
    await this.#records?.settled()
    await this.#engine?.stop()
    if (reason.exitCode === 0) this.#log.info(reason.info)
    else this.#log.error(reason.info)
    await this.#port.drain(300)
    await this.#log.close()
    this.#resolveStopped(reason)
  }

  async #listen(hosts: ListenHosts): Promise<SharedPort> {
    const { listenPort, tls } = this.#options
    this.#expiry.set({ tls: tls?.cert, ca: tls?.ca })
    const leadership = (): LeadershipState | undefined => this.#engine?.leadership
    const http = httpRoutes({
      status: () => this.status(),
      metrics: () => this.#expiry.addTo(clockMetrics(this.#engine!, () => this.#clients.size)),
      leadership,
    })
    try {
      return await SharedPort.listen(
        {
          port: listenPort,
          host: hosts,
          tls,
          admission: { ...defaultAdmissionLimits, unauthenticated: unauthenticatedLimit() },
        },
        {
          onLink: (link) => {
            this.#clients.accept(link)
          },
          onRefusedLink: (link, info) => {
            link.send({ type: 'TIME_REFUSED', nonce: 0, info })
          },
          onLines: (connection) => {
            answerTime(connection, leadership)
          },
          onFull: (info) => {
            this.#log.warn(info)
          },
          onError: (error) => {
            this.#log.error(
              `closed a connection after an internal error: ${(error as Error).stack ?? String(error)}`,
            )
          },
          onHttp: http.answer,
        },
      )
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException
      if (code === 'EADDRINUSE')
        throw new CannotStartClock('port-in-use', `port ${listenPort} is in use: choose another one with -lp`)
      throw new CannotStartClock('cannot-listen', `cannot listen on port ${listenPort}: ${message}`)
    }
  }
}

/** @throws CannotStartClock if the certificate or key is invalid, or they do not match */
function checkTls(tls: TlsIdentity | undefined): void {
  try {
    if (tls !== undefined) contextOf(tls)
  } catch (error) {
    throw new CannotStartClock('tls', `invalid TLS files: ${(error as Error).message}`)
  }
}

/** The default advertised host of this clock. */
function hostOf(bindHost: string | undefined): string {
  return bindHost === undefined || ['0.0.0.0', '::'].includes(bindHost) ? defaultHost : bindHost
}

/** @throws CannotStartClock */
function checkPeers(peers: ClockPeersOptions): void {
  const { etcd, key } = peers
  const fault = etcd.length === 0 ? 'no etcd address given' : key === '' ? 'the etcd key is empty' : undefined
  if (fault !== undefined) throw new CannotStartClock('bad-option', `cannot replicate the clock: ${fault}`)
  checkValues(clockPeersOptions, peers, ['etcd', 'advertised', 'tls'], 'peers.')
  const invalid = credentialsFault(peers, etcd)
  if (invalid !== undefined) throw new CannotStartClock('bad-option', invalid)
}

/** @throws CannotStartClock */
function checkValues(options: Options, given: object, others: readonly string[], prefix = ''): void {
  const fault = faultAmong(options, given, { prefix, others })
  if (fault !== undefined) throw new CannotStartClock('bad-option', fault)
}

/**
 * The default path of the file with the clock's upper bound on issued timestamps. It is in the user's state directory,
 * because the system's runtime directory does not survive a logout.
 */
function defaultCeilingPath(port: number): string {
  return join(stateFolder(), `clock-${port}.json`)
}
