/** Runs the client's core over connections to servers: one at a time. */
import {
  ClientCore,
  type ClientEffect,
  type ClientInput,
  type ClientOptions,
  type Ticket,
} from '@jwp/client/core'
import type { DialTls } from '@jwp/lines'
import { MachineDriver, maxLineBytes, positionAtEnd, type ClientCommand, type Endpoint } from '@jwp/protocol'
import { tlsOf } from './check-options.js'
import type { ConnectOptions } from './connect-options.js'
import { CredentialSource } from './credential-source.js'
import { dialTlsFrom } from './dial-tls.js'
import {
  nextTick,
  afterThisTurn,
  alarmClock,
  backgroundTimeout,
  dialServer,
  dialTlsOf,
  onFreeze,
  onOffline,
  onPageHide,
  onReconnectHint,
} from './platform.js'
import { noteRawPayload } from './raw-payload.js'
import type { ServerConnection } from './server-connection.js'

/** Matches the JSON fields that follow the activity in a line of a history page. */
const historyAtEnd = /,"history":true,"epoch":"(?:[^"\\]|\\.)*",[^{}]*\}\s*$/
/** A browser compresses each write. If a credential shared one with others' text, its length would give it away. */
const credentialLine = /^\{"command":"(?:LOGIN|RENEW|PASSWD)"/

export class ClientDriver {
  readonly #core: ClientCore
  readonly #driver: MachineDriver<ClientInput, ClientEffect>
  readonly #observe: (effect: ClientEffect) => void
  #tls: DialTls | undefined
  /** The `tls` function, called before each connection attempt except the first. */
  readonly #tlsSource: Parameters<typeof tlsOf>[0] | undefined
  #hasDialled = false
  /** The error from the last call of the `tls` function. */
  #tlsFailure: string | undefined
  /** Fetches the password or token to add to a login; undefined if the core already has the credentials. */
  readonly #credentials: CredentialSource | undefined
  readonly #listenerRemovals: readonly (() => void)[]
  #connection: ServerConnection | undefined
  #dialling: { cancel(): void } | undefined
  #isPaused = false
  /** The page is being left, so that a write cannot wait for the next task. */
  #isLeaving = false
  /** Lines queued during this turn, to be written together. */
  #outgoing: string[] = []

  /** `observe` receives the effects that do not concern the socket: deliveries, settlements, reports and `stop`. */
  constructor(
    {
      secret,
      token,
      tls: tlsOption,
      ...options
    }: Omit<ClientOptions, 'secret'> & Pick<ConnectOptions, 'secret' | 'tls' | 'token'>,
    tls: DialTls | undefined,
    observe: (effect: ClientEffect) => void,
  ) {
    this.#credentials = CredentialSource.of(token, secret, (count) =>
      this.handle({ type: 'renewals-withdrawn', count }),
    )
    this.#core = new ClientCore({
      ...options,
      secret: typeof secret === 'function' ? undefined : secret,
      hasTokenFunction: typeof token === 'function',
      hasTlsFunction: typeof tlsOption === 'function',
    })
    this.#tlsSource = typeof tlsOption === 'function' ? tlsOption : undefined
    this.#tls = tls
    this.#observe = observe
    this.#driver = new MachineDriver<ClientInput, ClientEffect>(this.#core, {
      clock: alarmClock(),
      execute: (effects) => {
        for (const effect of effects) this.#execute(effect)
      },
      due: () => {
        this.handle({ type: 'tick' })
      },
    })
    this.#listenerRemovals = [
      onReconnectHint(() => {
        this.#isLeaving = false
        this.handle({ type: 'way-back' })
      }),
      onOffline(() => this.handle({ type: 'offline' })),
      onPageHide(() => {
        this.#isLeaving = true
        this.handle({ type: 'leaving' })
        this.#flush()
      }),
      // A page in Chromium's back/forward cache keeps its socket, so its user would stay online. The timer runs only
      // when the page is restored.
      onFreeze(() => {
        if (!this.#isLeaving || this.#connection === undefined) return
        this.#disconnect()
        backgroundTimeout(0, () => this.#lost())
      }),
    ]
  }

  get isOnline(): boolean {
    return this.#core.isOnline
  }

  get session(): ClientCore['session'] {
    return this.#core.session
  }

  get unopened(): readonly string[] {
    return this.#core.unopened
  }

  ticketOf(id: number): Ticket | undefined {
    return this.#core.ticketOf(id)
  }

  get online(): ReadonlySet<string> {
    return this.#core.online
  }

  get onlineMore(): boolean {
    return this.#core.onlineMore
  }

  handle(input: ClientInput): void {
    if (input.type === 'renew') this.#credentials?.outdate()
    this.#driver.handle(input)
  }

  #execute(effect: ClientEffect): void {
    switch (effect.type) {
      case 'dial':
        return this.#dial(effect.endpoint)
      case 'send':
        // With a password function, the core has a password only after a password change, and that one takes
        // precedence.
        return (effect.command.command === 'LOGIN' || effect.command.command === 'RENEW') &&
          effect.command.secret === undefined &&
          this.#credentials !== undefined
          ? this.#logIn(effect.command, this.#credentials)
          : this.#send(effect.command)
      case 'pause':
        this.#isPaused = true
        return this.#connection?.pause()
      case 'resume':
        this.#isPaused = false
        return this.#resume()
      case 'disconnect':
        return this.#disconnect()
      case 'stop':
        for (const remove of this.#listenerRemovals) remove()
        return this.#notify(effect)
      default:
        return this.#notify(effect)
    }
  }

  /**
   * Rethrows a listener's exception asynchronously, so that the program sees it and the remaining effects still run.
   */
  #notify(effect: ClientEffect): void {
    try {
      this.#observe(effect)
    } catch (error) {
      nextTick(() => {
        throw error
      })
    }
  }

  /**
   * Resumes in a microtask, because buffered lines are dispatched synchronously and each may pause the connection
   * again.
   */
  #resume(): void {
    const line = this.#connection
    queueMicrotask(() => {
      if (this.#connection === line && !this.#isPaused) line?.resume()
    })
  }

  #dial(endpoint: Endpoint): void {
    const source = this.#hasDialled ? this.#tlsSource : undefined
    this.#hasDialled = true
    if (source === undefined) return this.#open(endpoint)
    const waiting = (this.#dialling = { cancel: () => undefined })
    void this.#renewTls(source).then(() => {
      if (this.#dialling === waiting) this.#open(endpoint)
    })
  }

  /**
   * On failure the previous TLS settings are kept: the files may be half replaced while the old certificate is still
   * valid.
   */
  async #renewTls(source: Parameters<typeof tlsOf>[0]): Promise<void> {
    try {
      this.#tls = dialTlsFrom(await tlsOf(source))
      this.#tlsFailure = undefined
    } catch (error) {
      const info = `the previous TLS settings stay in use: ${error instanceof Error ? error.message : String(error)}`
      if (info !== this.#tlsFailure) this.#notify({ type: 'report', event: { event: 'warning', info } })
      this.#tlsFailure = info
    }
  }

  #open(endpoint: Endpoint): void {
    this.#dialling = dialServer(
      { ...endpoint, tls: this.#tls },
      {
        onLookup: (type) => this.handle({ type }),
        onOpen: (line) => {
          this.#dialling = undefined
          // Servers that are learned over TLS are not dialled without it.
          if (endpoint.url?.startsWith('wss:') === true) this.#tls ??= dialTlsOf({})
          this.#attach(line)
          this.handle({ type: 'connected' })
        },
        onFailure: (info) => {
          this.#dialling = undefined
          this.handle({ type: 'connect-failed', info })
        },
      },
    )
  }

  #attach(line: ServerConnection): void {
    this.#connection = line
    this.#isPaused = false
    line.onValue = (value, bytes, text) => {
      noteRawPayload(value, text)
      if (this.#connection === line) this.handle({ type: 'command', value, bytes })
    }
    line.onUnreadable = (info, end) => {
      if (this.#connection === line)
        this.handle({
          type: 'unreadable',
          place: end === undefined ? undefined : positionAtEnd(end),
          info,
          isHistory: end !== undefined && historyAtEnd.test(end),
        })
    }
    line.onProgress = () => {
      if (this.#connection === line) this.handle({ type: 'progress' })
    }
    line.onClosed = () => {
      if (this.#connection === line) this.#lost()
    }
  }

  #lost(): void {
    this.#connection = undefined
    this.#outgoing = []
    this.handle({ type: 'disconnected' })
  }

  /** Sends LOGIN or RENEW with the password or token that the program supplies. */
  #logIn(command: ClientCommand, credentials: CredentialSource): void {
    const line = this.#connection
    const isLogin = command.command === 'LOGIN'
    credentials.fetch({
      isLogin,
      isWanted: () => this.#connection === line,
      onFetched: (given) => {
        if (isLogin && 'secret' in given) this.handle({ type: 'secret-fetched', ...given })
        this.#send({ ...command, ...given })
      },
      onFailed: (info) => {
        // The login is still valid, and the core tries again.
        if (!isLogin) return this.handle({ type: 'command', value: { command: 'RENEW_FAILED', info } })
        this.handle({ type: 'credentials-failed', info })
      },
    })
  }

  #send(command: ClientCommand): void {
    if (this.#outgoing.length === 0) {
      const later = this.#isLeaving ? nextTick : afterThisTurn
      later(() => {
        this.#flush()
      })
    }
    this.#outgoing.push(JSON.stringify(command))
  }

  #disconnect(): void {
    this.#dialling?.cancel()
    this.#dialling = undefined
    this.#flush()
    const line = this.#connection
    this.#connection = undefined
    line?.close()
  }

  #flush(): void {
    if (this.#outgoing.length === 0) return
    const lines = this.#outgoing
    this.#outgoing = []
    const batchLength = this.#connection?.batchLength ?? maxLineBytes
    for (let from = 0, to = 0; from < lines.length; from = to) {
      let length = lines[to++]!.length
      const mayJoin = (): boolean => !credentialLine.test(lines[from]!) && !credentialLine.test(lines[to]!)
      while (to < lines.length && (length += lines[to]!.length + 1) < batchLength && mayJoin()) to++
      this.#connection?.send(`${lines.slice(from, to).join('\n')}\n`)
    }
  }
}
