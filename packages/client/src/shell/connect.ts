/** Connecting to a cluster. */
import type { ClientTls } from './client-tls.js'
import { Connection } from './connection.js'
import { checkConnectOptions, tlsOf } from './check-options.js'
import type { ConnectOptions } from './connect-options.js'
import { startTimeout } from './deadline.js'
import { connectDefaults } from './defaults.js'
import { NotConnected } from './errors.js'

/** The key of an unlisted option, with which the React provider hears `disconnected` before the first login. */
const failedAttempt = Symbol.for('jwp.failedAttempt')

/**
 * Connects and logs in. Resolves once online; from then on the connection reconnects automatically, without a deadline.
 *
 * @throws BadOption for an invalid option, LoginFailed if the cluster rejects the credentials, NotConnected if no
 * server accepts the login within `withinMs` or `signal` is aborted
 * @example
 * const connection = await connect({ servers: ['localhost:3781'] })
 * await connection.send({ text: 'hello' })
 * for await (const { user, activity } of connection) console.log(user, activity)
 */
export function connect(options: ConnectOptions): Promise<Connection> {
  return new Promise((resolve, reject) => {
    checkConnectOptions(options)
    const { signal, tls, withinMs = connectDefaults.withinMs } = options
    if (signal?.aborted === true) reject(new NotConnected('aborted before connecting'))
    else if (typeof tls !== 'function') open(options, withinMs).then(resolve, reject)
    else {
      const untilMs = performance.now() + withinMs
      firstTls(tls, withinMs, signal)
        .then((first) => open(options, Math.max(0, Math.round(untilMs - performance.now())), first))
        .then(resolve, reject)
    }
  })
}

/** Makes the first call of a `tls` function. Its result shows whether a client certificate supplies the user name. */
function firstTls(
  source: Parameters<typeof tlsOf>[0],
  withinMs: number,
  signal: AbortSignal | undefined,
): Promise<ClientTls> {
  let end = (): void => undefined
  return new Promise<ClientTls>((resolve, reject) => {
    const abort = (): void => reject(new NotConnected('aborted while connecting'))
    const cancelTimeout = startTimeout(withinMs, () =>
      reject(new NotConnected(`the tls function did not answer within ${withinMs} ms`)),
    )
    signal?.addEventListener('abort', abort)
    end = () => {
      cancelTimeout()
      signal?.removeEventListener('abort', abort)
    }
    tlsOf(source).then(resolve, reject)
  }).finally(() => end())
}

function open(options: ConnectOptions, withinMs: number, tls?: ClientTls): Promise<Connection> {
  return new Promise((resolve, reject) => {
    const connection = new Connection(options, tls)
    let why = 'aborted while connecting'
    let last = 'no server has responded yet'
    const cancelTimeout = startTimeout(withinMs, () => {
      why = `no server accepted the login within ${withinMs} ms (${last})`
      void connection.close({ now: true })
    })
    const lost: Parameters<typeof connection.on<'disconnected'>>[1] = (server, info) => {
      const at = server === undefined ? '' : `${server.hostname}:${server.port}`
      last = info.includes(at) ? info : `${at}: ${info}`
      const onFailedAttempt = Reflect.get(options, failedAttempt) as typeof lost | undefined
      onFailedAttempt?.(server, info)
    }
    const failed = (error: Error | undefined): void => {
      cancelTimeout()
      reject(error ?? new NotConnected(why))
    }
    connection.on('disconnected', lost)
    connection.once('closed', failed)
    connection.once('connected', () => {
      cancelTimeout()
      connection.off('disconnected', lost)
      connection.off('closed', failed)
      connection.pauseForOneTurn()
      resolve(connection)
    })
    connection.start()
  })
}
