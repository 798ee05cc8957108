/** Registering a user, whose name is unique in the cluster. */
import type { DialTls } from '@jwp/lines'
import { refusalCodes, type Endpoint } from '@jwp/protocol'
import { checkRegisterOptions, tlsOf } from './check-options.js'
import { endpointsFrom } from './addresses.js'
import { dialTlsFrom } from './dial-tls.js'
import { startTimeout } from './deadline.js'
import { registerDefaults } from './defaults.js'
import { RegisterFailed } from './errors.js'
import { dialServer } from './platform.js'
import type { RegisterOptions } from './register-options.js'
import type { ServerConnection } from './server-connection.js'

/**
 * Registers a user, who can log in at any server immediately.
 *
 * @throws BadOption for an invalid option, RegisterFailed with the server's reason, such as a name that is taken or a
 * cluster that is unavailable
 * @example await register({ servers: ['localhost:3781'], username: 'aaron', secret: 'correct horse' })
 */
export async function register(options: RegisterOptions): Promise<void> {
  checkRegisterOptions(options)
  let last = new RegisterFailed('no server was given')
  const tls = dialTlsFrom(typeof options.tls === 'function' ? await tlsOf(options.tls) : options.tls)
  for (const endpoint of endpointsFrom(options)) {
    const connection = await open(endpoint, tls, options.withinMs ?? registerDefaults.withinMs)
    if (connection instanceof RegisterFailed) last = connection
    else return ask(connection, options)
  }
  throw last
}

function open(
  endpoint: Endpoint,
  tls: DialTls | undefined,
  withinMs: number,
): Promise<ServerConnection | RegisterFailed> {
  return new Promise((resolve) => {
    const cancelTimeout = startTimeout(withinMs, () => {
      attempt.cancel()
      resolve(new RegisterFailed(`not registered: ${endpoint.hostname}:${endpoint.port} does not answer`))
    })
    const attempt = dialServer(
      { ...endpoint, tls },
      {
        onOpen: (connection) => {
          cancelTimeout()
          resolve(connection)
        },
        onFailure: (info) => {
          cancelTimeout()
          resolve(new RegisterFailed(`not registered: ${info}`))
        },
      },
    )
  })
}

function ask(
  connection: ServerConnection,
  { username, secret, withinMs = registerDefaults.withinMs }: RegisterOptions,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const unknown = `${username} may have been registered: try to log in`
    const timer = setTimeout(() => {
      finish(new RegisterFailed(`no answer within ${withinMs} ms: ${unknown}`, { code: 'outcome-unknown' }))
    }, withinMs)
    const finish = (error?: RegisterFailed): void => {
      clearTimeout(timer)
      connection.onClosed = undefined
      connection.close()
      if (error === undefined) resolve()
      else reject(error)
    }
    connection.onValue = (value) => {
      const { command, info, code } = (value ?? {}) as Record<string, unknown>
      if (command === 'REGISTER_SUCCESS') finish()
      else
        finish(
          new RegisterFailed(typeof info === 'string' ? info : 'the server refused', {
            code: refusalCodes.find((each) => each === code),
          }),
        )
    }
    connection.onUnreadable = (info) => {
      finish(new RegisterFailed(`not a JWP server: ${info}`))
    }
    connection.onClosed = () => {
      finish(new RegisterFailed(`the connection was lost: ${unknown}`, { code: 'outcome-unknown' }))
    }
    connection.send(`${JSON.stringify({ command: 'REGISTER', username, secret })}\n`)
  })
}
