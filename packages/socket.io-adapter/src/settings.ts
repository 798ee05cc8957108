/** The options of adapters and emitters. */
import type { Connection } from '@jwp/client'

export interface AdapterOptions {
  /** The topic below which the adapter works. Servers with one prefix form one application (default: `socket.io`). */
  readonly prefix?: string | undefined
  /** How long requests to other servers (default: 15,000), and recoveries and closing (default: 5,000) wait. */
  readonly requestTimeoutMs?: number | undefined
  /** How long requests still expect a server that JWP has reported as cut off or lost (default: 500). */
  readonly partitionTimeoutMs?: number | undefined
  /** Called for each failure that has no caller to reject (default: `process.emitWarning`). */
  readonly onError?: ((error: Error) => void) | undefined
}

export interface Settings {
  readonly prefix: string
  /** The timeout for what JWP answers. */
  readonly requestTimeoutMs: number
  /** The timeout for what other nodes answer. */
  readonly answerTimeoutMs: number
  readonly partitionTimeoutMs: number
  readonly report: (what: string, cause?: unknown) => void
}

const optionNames: readonly string[] = ['prefix', 'requestTimeoutMs', 'partitionTimeoutMs', 'onError']

/** @throws TypeError for an invalid argument */
export function settingsOf(caller: string, connection: Connection, options: AdapterOptions): Settings {
  const { prefix = 'socket.io', requestTimeoutMs = 5_000, partitionTimeoutMs = 500 } = options
  // JWP takes up to 10 s to report a node that is lost together with its JWP server. A request must outlast that: many
  // programs, such as Socket.IO's admin UI, crash if one rejects.
  const { requestTimeoutMs: answerTimeoutMs = 15_000 } = options
  const { onError = (error: Error): void => process.emitWarning(error) } = options
  if (typeof (connection as Partial<Connection> | undefined)?.subscribe !== 'function')
    throw new TypeError(`${caller}: pass the result of \`await connect()\``)
  // With a misspelt prefix, two applications would get each other's events.
  const unknown = Object.keys(options).find((name) => !optionNames.includes(name))
  if (unknown !== undefined)
    throw new TypeError(`${caller} has no option ${unknown}; it has ${optionNames.join(', ')}`)
  if (typeof prefix !== 'string' || !/^[\w.:-]{1,48}(\/[\w.:-]{1,48}){0,3}$/.test(prefix))
    throw new TypeError(`${caller}: prefix must be 1 to 4 topic levels of up to 48 letters, digits or _.:-`)
  for (const [name, ms] of Object.entries({ requestTimeoutMs, partitionTimeoutMs }))
    if (!Number.isInteger(ms) || ms < 1 || ms >= 2 ** 31)
      throw new TypeError(`${caller}: ${name} must be a positive 32-bit integer`)
  if (typeof onError !== 'function') throw new TypeError(`${caller}: onError must be a function`)

  const report = (what: string, cause?: unknown): void => {
    const why = cause instanceof Error ? `: ${cause.message}` : ''
    // A handler that throws must not end the reading loop.
    process.nextTick(onError, new Error(`@jwp/socket.io-adapter: ${what}${why}`, { cause }))
  }
  return { prefix, requestTimeoutMs, answerTimeoutMs, partitionTimeoutMs, report }
}
