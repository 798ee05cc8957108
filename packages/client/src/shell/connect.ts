/** Connecting to a cluster. */
import { Connection } from './connection.js'
import { checkConnectOptions } from './check-options.js'
import type { ConnectOptions } from './connect-options.js'
import { inTime } from './deadline.js'
import { connectDefaults } from './defaults.js'
import { NotConnected } from './errors.js'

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
    const { signal, withinMs = connectDefaults.withinMs } = options
    if (signal?.aborted === true) {
      reject(new NotConnected('aborted before connecting'))
      return
    }
    const connection = new Connection(options)
    let why = 'aborted while connecting'
    let last = 'no server has responded yet'
    const met = inTime(withinMs, () => {
      why = `no server accepted the login within ${withinMs} ms (${last})`
      void connection.close({ now: true })
    })
    const lost: Parameters<typeof connection.on<'disconnected'>>[1] = (server, info) => {
      const at = server === undefined ? '' : `${server.hostname}:${server.port}`
      last = info.includes(at) ? info : `${at}: ${info}`
    }
    const failed = (error: Error | undefined): void => {
      met()
      reject(error ?? new NotConnected(why))
    }
    connection.on('disconnected', lost)
    connection.once('closed', failed)
    connection.once('connected', () => {
      met()
      connection.off('disconnected', lost)
      connection.off('closed', failed)
      connection.pauseForOneTurn()
      resolve(connection)
    })
    connection.start()
  })
}
