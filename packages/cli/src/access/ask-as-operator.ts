/** Asks a server what only its operator may ask: the token is found in the keyring of this machine, or given. */
import {
  request as plainRequest,
  type ClientRequest,
  type IncomingMessage,
  type RequestOptions,
} from 'node:http'
import { request as tlsRequest } from 'node:https'
import { isLoopbackHost } from '@jwp/protocol'
import { contextOf, isFromThisMachine, type TlsIdentity } from '@jwp/lines'
import { defaultHost, defaultServerPort } from '@jwp/protocol/options'
import { listLocalServers, type LocalServer } from '@jwp/server'
import { CliFailure } from '../failure/cli-failure.js'
import { Silence, unanswered } from './unanswered.js'

/** A server waits 10 s for the log before it answers. One that says nothing for longer hangs, or its line is cut. */
const usualSilenceMs = 15_000

export interface AskedPlace {
  readonly host: string
  /** Undefined: the first server of this machine. */
  readonly port: number | undefined
  readonly token: string | undefined
  readonly tls: TlsIdentity | undefined
}

export interface OperatorPlace extends AskedPlace {
  readonly port: number
  readonly token: string
}

/**
 * @param elsewhere the command that names a server of another machine
 * @throws CliFailure when no server or no token is known
 */
export function operatorPlace({ host, port, token, tls }: AskedPlace, elsewhere: string): OperatorPlace {
  const isHere = isLoopbackHost(host)
  const server = findLocalServer(host, port)
  const place = port ?? server?.port ?? (host === defaultHost ? undefined : defaultServerPort)
  if (place === undefined) throw CliFailure.unreachable('no local server found for this user', elsewhere)
  const shown = token ?? server?.operatorToken
  if (shown === undefined)
    throw CliFailure.refused(
      `no operator token found for ${host}:${place}`,
      'set JWP_OPERATOR_TOKEN to the token the server was started with',
    )
  if (/[^\t\x20-\x7e\x80-\xff]/.test(shown))
    throw CliFailure.usage(
      'the operator token contains characters that are invalid in an HTTP header',
      'use letters and digits only, for example from: openssl rand -hex 16',
    )
  // The token goes over no network that it need not: a server of this machine listens here, whatever it is called.
  const reached = server?.bindHost ?? (server === undefined || isHere ? host : 'localhost')
  return { host: reached, port: place, token: shown, tls }
}

/** The server of this machine that is meant. `localhost` also means one that listens on another of its addresses only. */
export function findLocalServer(host: string, port: number | undefined): LocalServer | undefined {
  const servers = localServers().filter((each) => port === undefined || each.port === port)
  return (
    servers.find(({ hostname, bindHost }) => hostname === host || bindHost === host) ??
    servers.find(({ bindHost }) => bindHost === undefined && isLoopbackHost(host)) ??
    (host === defaultHost ? servers[0] : undefined)
  )
}

/** A folder that cannot be used knows none. */
export function localServers(): ReturnType<typeof listLocalServers> {
  try {
    return listLocalServers()
  } catch {
    return []
  }
}

export interface OperatorRequest {
  /** Undefined: GET. */
  readonly value?: object | undefined
  /** Ends it, at whatever point it is. */
  readonly signal?: AbortSignal | undefined
  /** It fails when the server says nothing for so long, before its answer or within it. */
  readonly silenceMs?: number
}

export interface Said {
  readonly code: number
  readonly text: string
}

/** @param value undefined: GET @throws CliFailure when no whole answer comes */
export async function askAsOperator(
  place: OperatorPlace,
  path: string,
  value: object | undefined,
  limits: Omit<OperatorRequest, 'value'> = {},
): Promise<Said> {
  const response = await requestAsOperator(place, path, { ...limits, value })
  return saidIn(response).catch((error: Error) => {
    throw unanswered(place, error, { mayHaveChanged: value !== undefined })
  })
}

export async function saidIn(response: IncomingMessage): Promise<Said> {
  let text = ''
  for await (const part of response.setEncoding('utf8')) text += part
  return { code: response.statusCode ?? 0, text }
}

/** Resolves when the answer begins. @throws CliFailure when nobody answers */
export function requestAsOperator(
  place: OperatorPlace,
  path: string,
  { value, signal, silenceMs = usualSilenceMs }: OperatorRequest = {},
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const method = value === undefined ? 'GET' : 'POST'
    const asked = unsentRequest(place, { path, method, timeout: silenceMs, ...(signal && { signal }) })
    let response: IncomingMessage | undefined
    asked.on('response', (begun) => resolve((response = begun)))
    asked.on('timeout', () => (response ?? asked).destroy(new Silence(silenceMs)))
    asked.on('error', (error) => {
      reject(unanswered(place, error, { mayHaveChanged: value !== undefined && asked.writableEnded }))
    })
    asked.on('socket', (socket) => {
      const send = (): void => {
        // The server would refuse it, but by then all on the way have read it. Only the socket knows where a name leads.
        if (place.tls === undefined && !isFromThisMachine(socket)) asked.destroy(inTheClear(place))
        else asked.end(value === undefined ? undefined : JSON.stringify(value))
      }
      if (socket.connecting) socket.once(place.tls === undefined ? 'connect' : 'secureConnect', send)
      else send()
    })
  })
}

function unsentRequest({ host, port, token, tls }: OperatorPlace, more: RequestOptions): ClientRequest {
  const options = { ...more, host, port, headers: { authorization: `Bearer ${token}` } }
  // As between servers: it counts that the network's CA has signed, not the name.
  const secure = tls && { secureContext: contextOf(tls), checkServerIdentity: () => undefined }
  return secure === undefined ? plainRequest(options) : tlsRequest({ ...options, ...secure })
}

const inTheClear = ({ host, port }: OperatorPlace): CliFailure =>
  CliFailure.refused(
    `refusing to send the operator token to ${host}:${port} without TLS`,
    'pass --tls-cert, --tls-key and --tls-ca, or run the command on that host',
  )
