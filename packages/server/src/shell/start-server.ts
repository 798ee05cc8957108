/** A server process: creates the shell's components, starts the core, and dispatches its effects. */
import { randomBytes } from 'node:crypto'
import { asServerName, type Address, type ClockAddresses, type ServerStatus } from '@jwp/protocol'
import { defaultHost, settingsFrom, type Settings } from '@jwp/protocol/options'
import type { ServerEffectOf, ServerOptions } from '@jwp/server/core'
import { liveOptions, serverOptions } from '@jwp/server/options'
import { asServer, steadyUnixMs, type DialTls } from '@jwp/lines'
import type { SharedPort } from '@jwp/transport'
import { openAccounts } from './accounts/open-accounts.js'
import type { ExternalAccounts } from './accounts/external-accounts.js'
import { execute, type EffectHandlers } from './execute.js'
import { checkOptions } from './options/check-options.js'
import { ClientEventLimit } from './logging/client-event-limit.js'
import { ClientShell } from './clients/client-shell.js'
import { TimestampConnection } from './links/timestamp-connection.js'
import { ContactsFile, rememberedAt, type ContactsKeeper } from './runtime-folder/contacts-file.js'
import { CoreDriver } from './core-driver.js'
import { coreOptionsOf } from './options/core-options.js'
import { dialIdentityOf, sourceOf } from './links/dial-identity.js'
import { DamagedFolder } from './disk/folder/damaged-folder.js'
import type { DataStores } from './disk/data-stores.js'
import { describeFault } from './disk/folder/disk-faults.js'
import { setAside } from './disk/folder/set-aside.js'
import { ServerStarter } from './growth/server-starter.js'
import { bufferLimitsOf, connectionLimitOf, quotaMemoryOf } from './options/heap-limit.js'
import { HttpServer } from './http-server.js'
import { OwnEntry } from './runtime-folder/own-entry.js'
import { fileKeyOf, findFormerSecret } from './runtime-folder/local-servers.js'
import { LinkShell } from './links/link-shell.js'
import { listen, rangesFrom } from './port/listen.js'
import { BacklogWatch } from './metrics/backlog-watch.js'
import { MachineWatch } from './metrics/machine-watch.js'
import { openData } from './disk/open-data.js'
import { MqttClients } from './protocols/mqtt/mqtt-clients.js'
import { PeerNames } from './links/peer-names.js'
import { RecordConnections } from './links/record-connection.js'
import { RecordFolder } from './record-folder/record-folder.js'
import { RefusalLog } from './logging/refusal-log.js'
import { addressOfRemote } from './options/remote-address.js'
import { sharedSettings } from './options/shared-settings.js'
import { SecretHashing } from './passwords/secret-hashing.js'
import { ServerCertificates } from './port/server-certificates.js'
import { ServerLog } from './logging/server-log.js'
import type { Renewal, ServerProcessOptions } from './options/server-process-options.js'
import type { StopCode } from '../core/replication/election/stop-code.js'

export interface RunningServer {
  /** The server's advertised address. */
  readonly address: Address
  /** The port that the server listens on. */
  readonly port: number
  status(): ServerStatus
  /** Leaves the cluster gracefully; resolves when it has, as `stopped` does. */
  leave(): Promise<StopReason>
  /** Writes a line to the log. */
  note(info: string): void
  warn(info: string): void
  /**
   * Replaces certificates, tokens, keys or limits at runtime.
   * @throws Error if the certificate or key is invalid, or they do not match; the old ones then stay in use, but valid
   * JWT keys from the same call are already in force
   */
  renew(renewal: Renewal): void
  /** Resolves when the server has stopped, for whatever reason. */
  readonly stopped: Promise<StopReason>
  /** Ends at once, without notifying its peers: what SIGKILL would do. For tests. */
  kill(): void
}

export interface StopReason {
  /** 0: a graceful exit. Else the process should exit with this code. */
  readonly exitCode: number
  readonly info: string
  /** Set if the server could not join its configured parent. */
  readonly code?: StopCode
}

/** @throws CannotStart when the port is unavailable or the parent's secret is missing. */
export async function startServer(options: ServerProcessOptions): Promise<RunningServer> {
  try {
    return await startOnce(options)
  } catch (error) {
    const { data } = options
    if (!(error instanceof DamagedFolder) || data?.setAside !== true) throw error
    const aside = setAside(data.path, Date.now())
    const shell = await startOnce(options)
    shell.warn(`${error.why}: moved the contents of ${data.path} to ${aside}; starting as a new server`)
    return shell
  }
}

async function startOnce(options: ServerProcessOptions): Promise<ServerShell> {
  checkOptions(options)
  const shell = new ServerShell(options)
  await shell.start()
  return shell
}

/** The log line that tells the operator which clock this server uses for timestamps. */
function describeClock(clock: ClockAddresses, joins: boolean): string {
  const { standbys = [], ...first } = clock
  const addresses = [first, ...standbys].map(({ host, port }) => `${host}:${port}`).join(', ')
  return `clock: ${addresses}${joins ? ', until the parent names another' : ''}`
}

/** How long a server that ends waits for its peers to receive its last messages. */
const finalFlushMs = 500

class ServerShell implements RunningServer {
  readonly #options: ServerProcessOptions
  readonly #clients: ClientShell
  readonly #mqtt: MqttClients
  readonly #links: LinkShell
  readonly #clock: TimestampConnection
  readonly #record: RecordConnections
  readonly #peerNames = new PeerNames()
  readonly #hashing: SecretHashing
  readonly #accounts: ExternalAccounts
  readonly #machine: MachineWatch
  #backlogs: BacklogWatch | undefined
  readonly #http: HttpServer
  /** TLS settings shared by all outgoing connections and renewed in place, or undefined for plain TCP. */
  readonly #dialTls: DialTls | undefined
  readonly #handle: CoreDriver['handle'] = (input) => this.#driver.handle(input)
  readonly #refusals = new RefusalLog((message, fields) => this.#log.warn(message, fields))
  readonly #loggedEvents = new ClientEventLimit(10, (event) => this.#log.event(event))
  readonly #fedEvents = new ClientEventLimit(1_000, (event) => this.#http.record(event))
  readonly #certificates: ServerCertificates
  #log!: ServerLog
  #port!: SharedPort
  #listenPort = 0
  #driver!: CoreDriver
  /** The stores of `--data`. If undefined, only the contacts outlive the process. */
  #disk: DataStores | undefined
  #contacts!: ContactsKeeper
  /** The cluster's servers, including dead ones, so that pages served by any of them can fail over to this one. */
  #knownServers: readonly Address[] = []
  #self!: Address
  #ownEntry: OwnEntry | undefined
  #hasWarnedOfRuntimeFolder = false
  #hasStopped = false
  #stop!: (reason: StopReason) => void
  readonly stopped = new Promise<StopReason>((resolve) => {
    this.#stop = (reason) => {
      this.#hasStopped = true
      resolve(reason)
    }
  })

  constructor(options: ServerProcessOptions) {
    this.#options = options
    const handle = this.#handle
    const { clientSilenceMs, mqttMaxPacketBytes } = settingsFrom(serverOptions, options)
    this.#clients = new ClientShell(
      handle,
      options.maxRate,
      clientSilenceMs,
      rangesFrom('--trusted-address', options.trustedAddresses),
      bufferLimitsOf(options).sockets,
    )
    this.#mqtt = new MqttClients(this.#clients, handle, mqttMaxPacketBytes, () => this.#driver.core.figures())
    const identity = dialIdentityOf(options)
    this.#certificates = new ServerCertificates(options)
    this.#machine = new MachineWatch(options.data?.path)
    this.#links = new LinkShell(
      handle,
      identity,
      () => this.#machine.facts(),
      (query) => this.#http.cluster.answer(query),
    )
    this.#clock = new TimestampConnection(handle, identity)
    this.#record = new RecordConnections(
      handle,
      identity,
      new RecordFolder(handle, () => ({ id: this.status().id, hasDisk: this.#disk !== undefined })),
    )
    this.#hashing = new SecretHashing(handle)
    this.#accounts = openAccounts(options, handle, this.warn)
    this.#dialTls = identity.tls
    this.#http = new HttpServer(options, {
      handle,
      core: () => this.#driver.core,
      port: () => this.#port,
      self: () => this.#self,
      contacts: () => this.#knownServers,
      hashCounters: () => ({ hashes: this.#hashing.computed, waitingHashes: this.#hashing.waiting }),
      longestTurn: () => this.#driver.meter.longest,
      machine: () => this.#machine.facts(),
      clients: this.#clients,
      refusals: this.#refusals,
      takesTokens: this.#accounts.exist,
      tls: identity.tls,
      certificateExpiry: this.#certificates.expiry,
    })
  }

  get address(): Address {
    return this.#self
  }

  get port(): number {
    return this.#listenPort
  }

  status(): ServerStatus {
    return this.#driver.core.status()
  }

  async start(): Promise<void> {
    // Open the data folder before the port: loading takes a while, and an unusable folder should fail early.
    this.#disk = await openData(this.#options)
    let port: SharedPort | undefined
    try {
      const remembered = this.#rememberedContacts()
      const { remote } = this.#options
      const parent = remote && addressOfRemote(remote, { mayBeDown: remembered.length > 0 })
      await this.#peerNames.prepareStart(this.#options, remembered)
      port = await listen(
        this.#options,
        {
          onLink: (link) => {
            this.#links.accepted(link)
          },
          onRefusedLink: (link, info) => {
            this.#links.refused(link, info)
          },
          onLines: (connection, isProxied) => {
            this.#machine.clientConnected(connection.remoteHost)
            this.#clients.opened(connection, { isPinned: isProxied })
          },
          onMqtt: (connection) => {
            this.#machine.clientConnected(connection.remoteHost)
            this.#mqtt.opened(connection)
          },
          onFull: this.warn,
          onRefusedClient: ({ dialect, ...refusal }) => {
            const isViolation = refusal.code === 'malformed' || refusal.code === 'tls-required'
            const protocol = dialect === 'lines' || dialect === 'write-utf' ? 'json' : dialect
            this.#refusals.add({ kind: isViolation ? 'protocol' : 'login', protocol, ...refusal })
          },
          onError: this.#logClientError,
          whyNoWebSocket: this.#http.whyForeign,
          onHttp: this.#http.answer,
        },
        this.#certificates.current?.clientCa,
      )
      this.#port = port
      this.#begin(parent)
    } catch (error) {
      port?.close()
      this.#peerNames.close()
      await this.#disk?.abandon()
      throw error
    }
  }

  #rememberedContacts(): readonly Address[] {
    return (
      this.#disk?.log.contacts ?? rememberedAt(fileKeyOf(this.#options.listenPort, sourceOf(this.#options)))
    )
  }

  /** Completes the start synchronously once the port is open, so that everything exists before a peer can connect. */
  #begin(parent: Address | undefined): void {
    const port = this.#port.port
    this.#listenPort = port
    const bindHost = sourceOf(this.#options)
    const fileKey = fileKeyOf(port, bindHost)
    const host = this.#options.advertisedHost ?? defaultHost
    const advertisedPort = this.#options.advertisedPort ?? port
    this.#self = {
      name: asServerName(this.#options.name ?? `${host}:${advertisedPort}`),
      host,
      port: advertisedPort,
      // Unless one is configured, reuse the previous run's secret, which other servers have in their contacts.
      secret:
        this.#options.secret ??
        this.#disk?.log.secret ??
        findFormerSecret(fileKey) ??
        randomBytes(16).toString('hex'),
    }
    this.#log = new ServerLog(this.#self.name, this.#options.log)
    this.#contacts = this.#disk?.log ?? new ContactsFile(fileKey, this.#warnOfRuntimeFolder)
    const time = Math.floor(steadyUnixMs()).toString(36)
    const { retentionMs } = settingsFrom(serverOptions, this.#options)
    const starts = this.#disk?.log.begin(this.#self, this.#handle, retentionMs)
    const options = { ...this.#options, quotaMemoryBytes: quotaMemoryOf(this.#options) }
    const coreOptions = coreOptionsOf(options, {
      self: this.#self,
      // The start counter keeps the incarnation unique even if the wall clock was set back.
      incarnation: `${starts === undefined ? '' : `${starts}-`}${time}${randomBytes(3).toString('hex')}`,
      remote: parent,
      // A random port has no previous run.
      contacts: this.#options.listenPort === 0 && this.#disk === undefined ? [] : this.#contacts.contacts,
      disk: this.#disk?.takeForCore(),
    })
    this.#knownServers = coreOptions.contacts
    this.#driver = this.#makeDriver(coreOptions)
    const { secret, name } = this.#self
    const { clock } = coreOptions
    this.#ownEntry = new OwnEntry(
      {
        port,
        pid: process.pid,
        secret,
        operatorToken: this.#http.localToken,
        name,
        hostname: host,
        bindHost,
        clock,
      },
      {
        onError: this.#warnOfRuntimeFolder,
        onReturn: () => {
          this.#log.info("recreated this server's missing entry in the runtime directory")
          this.#contacts.rememberAgain?.()
        },
      },
    )
    this.#log.info(`listening on port ${port}`, { port, id: `${this.#self.name}#${coreOptions.incarnation}` })
    if (coreOptions.reachesNetwork !== true && this.#options.bindHost === undefined)
      this.#log.info(
        'only this machine can connect; -lh HOST or --bind 0.0.0.0 opens the port to the network',
      )
    this.#log.info(describeClock(coreOptions.clock, parent !== undefined))
    this.#peerNames.logTo(this.warn)
    this.#reportCertificates(this.#options)
    this.#disk?.start(this.#handle, this.warn)
    this.#backlogs = new BacklogWatch(this.#driver.core.queries.backlogs, this.#http.cluster, this.warn)
    this.#driver.handle({ type: 'start' })
    // Applying the stored log is part of loading it. The server has no link or client yet that would wait for it.
    this.#driver.meter.skip()
    // The metrics library is slow to load, so load it just after the start rather than on an unauthenticated peer's
    // request.
    setImmediate(() => {
      try {
        this.#http.metrics()
      } catch {
        // A later request for `/metrics` retries, and reports the error.
      }
    })
  }

  /** Warns once that the runtime folder is unusable. The server works without its entry and stored contacts. */
  readonly #warnOfRuntimeFolder = (error: unknown): void => {
    if (this.#hasWarnedOfRuntimeFolder) return
    this.#hasWarnedOfRuntimeFolder = true
    this.#log.warn(
      `cannot use the runtime directory (${describeFault(error)}): "jwp tree" and joins without -s will not find this server, and known peers will not be saved for the next start`,
    )
  }

  /** @throws CannotStart if the stored log is invalid */
  #makeDriver(options: ServerOptions): CoreDriver {
    const handlers: EffectHandlers = {
      links: this.#links,
      clients: this.#clients,
      mqtt: this.#mqtt,
      refusals: this.#refusals,
      clock: this.#clock,
      record: this.#record,
      hashing: this.#hashing,
      accounts: this.#accounts,
      operators: this.#http.requests,
      traces: this.#http.traces,
      rememberContacts: (contacts) => {
        this.#knownServers = contacts
        this.#contacts.remember(contacts)
        this.#peerNames.learned(contacts)
      },
      disk: this.#disk,
      starter: this.#makeStarter(options),
      report: this.#report,
      end: ({ exitCode, info, code }) => void this.#end({ exitCode, info, ...(code && { code }) }),
    }
    try {
      return new CoreDriver(options, {
        soon: (call) => this.#port.afterAccepting(call),
        execute: (effects) => {
          for (const effect of effects) execute(effect, handlers)
        },
        beforeTick: () => {
          this.#links.reportProgress()
        },
        turnEnded: () => this.#clients.turnEnded(),
        flushLinks: () => {
          this.#links.flush()
        },
        clientFailed: this.#logClientError,
        failed: (error, input) => {
          this.#log.error(
            `internal error while handling ${input.type}: ${(error as Error).stack ?? String(error)}`,
          )
          void this.#end({
            exitCode: 1,
            info: `stopped by an internal error (${(error as Error).message}): see the log for details`,
          })
        },
      })
    } catch (error) {
      throw this.#disk?.log.invalidStateError(error) ?? error
    }
  }

  readonly #logClientError = (error: unknown): void => {
    this.#log.error(`closed a connection after an internal error: ${(error as Error).stack ?? String(error)}`)
  }

  #makeStarter({ clock }: ServerOptions): ServerStarter | undefined {
    const { autoscale, maxClients, bindHost, advertisedHost = defaultHost } = this.#options
    if (autoscale === undefined || maxClients === undefined) return undefined
    return new ServerStarter({
      autoscale,
      self: this.#self,
      nearHost: sourceOf(this.#options) ?? advertisedHost,
      bindHost,
      clock,
      maxClients,
      handle: this.#handle,
      warn: this.warn,
    })
  }

  note(info: string): void {
    this.#log.info(info)
  }

  readonly warn = (info: string): void => {
    this.#log.warn(info)
  }

  renew(renewal: Renewal): void {
    const { tls, publicTls, clientCa, authJwtKeys, limits } = renewal
    if (authJwtKeys !== undefined) this.#accounts.renewKeys(authJwtKeys)
    if ([tls, publicTls, clientCa].some((each) => each !== undefined)) this.#renewTls(renewal)
    this.#http.renew(renewal)
    if (limits !== undefined) this.#limit(settingsFrom(liveOptions, limits))
  }

  #renewTls(renewal: Renewal): void {
    this.#certificates.renew(renewal, ({ tls, clientCa, publicTls }) => {
      const dialTls = asServer(tls)
      this.#port.renewTls(tls, clientCa, publicTls)
      Object.assign(this.#dialTls!, dialTls)
    })
    this.#reportCertificates(renewal)
  }

  #limit(limits: Settings<typeof liveOptions>): void {
    const { maxConnectionsPerAddress, maxRate, ...ofCore } = limits
    this.#port.limit({
      clients: connectionLimitOf({ ...this.#options, maxConnections: ofCore.maxConnections }),
      connectionsPerAddress: maxConnectionsPerAddress,
      burstPerAddress: maxConnectionsPerAddress,
    })
    this.#http.limitRate(maxRate)
    this.#clients.limitRate(maxRate)
    const settings = sharedSettings(serverOptions, { ...this.#options, ...limits })
    this.#driver.handle({ type: 'limits', limits: ofCore, settings })
  }

  #reportCertificates(fresh: Pick<Renewal, 'tls' | 'publicTls'>): void {
    const { soonest } = this.#certificates
    if (soonest === undefined) return
    this.#machine.setCertificate(soonest)
    for (const warning of this.#certificates.warnings(fresh, Date.now())) this.#log.warn(warning)
  }

  leave(): Promise<StopReason> {
    this.#driver.handle({ type: 'leave' })
    return this.stopped
  }

  kill(): void {
    if (this.#hasStopped) return
    this.#port.close()
    this.#stopComponents()
    this.#ownEntry?.leave()
    void Promise.resolve(this.#disk?.abandon()).then(() => {
      this.#stop({ exitCode: 137, info: 'killed' })
    })
  }

  #stopComponents(): void {
    this.#driver.stop()
    this.#refusals.flush()
    this.#loggedEvents.flush()
    this.#fedEvents.flush()
    this.#backlogs?.close()
    this.#http.close()
    this.#accounts.end()
    this.#clock.close()
    this.#record.close()
    this.#peerNames.close()
    this.#links.closeAll()
  }

  async #end(reason: StopReason): Promise<void> {
    this.#links.flush()
    this.#port.stopListening()
    this.#stopComponents()
    this.#clients.closeAll()
    await (this.#disk ?? this.#contacts).close()
    this.#ownEntry?.leave()
    if (reason.exitCode === 0) this.#log.info(reason.info)
    else this.#log.error(reason.info)
    await this.#port.drain(finalFlushMs)
    await this.#log.close()
    this.#stop(reason)
  }

  readonly #report = ({ event }: ServerEffectOf<'report'>): void => {
    this.#http.count(event)
    // Non-MQTT logins bypass the rate limit, because released programs may rely on seeing each in `jwp events`.
    if (event.event === 'login' && event.protocol !== 'mqtt') this.#http.record(event)
    else this.#fedEvents.add(event)
    if (event.event === 'late-timers') this.#machine.recordStall(event.lateMs)
    this.#loggedEvents.add(event)
  }
}
