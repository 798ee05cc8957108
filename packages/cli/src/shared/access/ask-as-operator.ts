/** Sends HTTP requests to a server's operator routes. The token is passed in or read from the runtime folder. */
import {
  request as plainRequest,
  type ClientRequest,
  type IncomingMessage,
  type RequestOptions,
} from 'node:http'
import { request as tlsRequest } from 'node:https'
import { isLoopbackHost } from '@jwp/protocol'
import { isFromThisMachine } from '@jwp/lines'
import { hostNames } from '@jwp/lines/internal'
import { defaultHost, defaultServerPort } from '@jwp/protocol/options'
import { listLocalServers, type LocalServer } from '@jwp/server/internal'
import { linkProtocol } from '@jwp/transport/internal'
import { announceContext } from '../context/active-context.js'
import { CliFailure } from '../failure/cli-failure.js'
import { dialTlsOf, type OperatorTls } from '../secrets/operator-tls.js'
import { ResponseTimeout, unanswered } from './unanswered.js'

/** Default timeout. A server waits at most 10 s for a commit, so a longer silence means it is hung or unreachable. */
const defaultTimeoutMs = 15_000

export interface TargetOptions {
  readonly host: string
  /** The server's port, or undefined for the first local server. */
  readonly port: number | undefined
  readonly token: string | undefined
  readonly tls: OperatorTls | undefined
}

export interface OperatorTarget extends TargetOptions {
  readonly port: number
  readonly token: string
  /** The name of the server that is to answer, if the one at `host` and `port` is only to relay requests. */
  readonly relayTo?: string
}

/**
 * @param elsewhere example command for a remote server, shown if there is no local one
 * @throws CliFailure if no server or no token is found
 */
export function operatorTarget({ host, port, token, tls }: TargetOptions, elsewhere: string): OperatorTarget {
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
  // Reach a local server directly, whatever its advertised name, so that the token stays on this machine.
  const reached = server?.bindHost ?? (server === undefined || isHere ? host : 'localhost')
  return { host: reached, port: place, token: shown, tls }
}

/** Finds the local server at this address. `localhost` also matches a server bound to another local address. */
export function findLocalServer(host: string, port: number | undefined): LocalServer | undefined {
  const servers = localServers().filter((each) => port === undefined || each.port === port)
  return (
    servers.find(({ hostname, bindHost }) => hostname === host || bindHost === host) ??
    servers.find(({ bindHost }) => bindHost === undefined && isLoopbackHost(host)) ??
    (host === defaultHost ? servers[0] : undefined)
  )
}

/** The servers running on this machine, or none if the runtime folder is unusable. */
export function localServers(): ReturnType<typeof listLocalServers> {
  try {
    return listLocalServers()
  } catch {
    return []
  }
}

export interface OperatorRequest {
  /** The JSON body to POST, or undefined for a GET request. */
  readonly value?: object | undefined
  /** Aborts the request at any stage. */
  readonly signal?: AbortSignal | undefined
  /** Inactivity timeout, which applies both before and during the response. */
  readonly silenceMs?: number
}

export interface OperatorResponse {
  readonly code: number
  readonly text: string
  /** The header `JWP-Error-Code`, which the port sets when it refuses a connection. */
  readonly errorCode?: string | undefined
}

/**
 * @param value the JSON body to POST, or undefined for GET
 * @throws CliFailure if no complete response arrives
 */
export async function askAsOperator(
  place: OperatorTarget,
  path: string,
  value: object | undefined,
  limits: Omit<OperatorRequest, 'value'> = {},
): Promise<OperatorResponse> {
  const response = await requestAsOperator(place, path, { ...limits, value })
  return readResponse(response).catch((error: Error) => {
    throw unanswered(place, error, { mayHaveChanged: value !== undefined })
  })
}

export async function readResponse(response: IncomingMessage): Promise<OperatorResponse> {
  let text = ''
  for await (const part of response.setEncoding('utf8')) text += part
  return { code: response.statusCode ?? 0, text, errorCode: response.headersDistinct['jwp-error-code']?.[0] }
}

/**
 * Resolves when the response headers arrive.
 * @throws CliFailure if the server does not answer
 */
export function requestAsOperator(
  place: OperatorTarget,
  path: string,
  { value, signal, silenceMs = defaultTimeoutMs }: OperatorRequest = {},
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const method = value === undefined ? 'GET' : 'POST'
    if (value !== undefined) announceContext()
    const url = place.relayTo === undefined ? path : `/servers/${encodeURIComponent(place.relayTo)}${path}`
    const asked = unsentRequest(place, { path: url, method, timeout: silenceMs, ...(signal && { signal }) })
    let response: IncomingMessage | undefined
    asked.on('response', (begun) => resolve((response = begun)))
    asked.on('timeout', () => (response ?? asked).destroy(new ResponseTimeout(silenceMs)))
    asked.on('error', (error) => {
      reject(unanswered(place, error, { mayHaveChanged: value !== undefined && asked.writableEnded }))
    })
    asked.on('socket', (socket) => {
      const send = (): void => {
        // Never send the token to another machine unencrypted: the server's refusal would come after the leak. Only the
        // connected socket shows which address the hostname resolved to.
        if (place.tls === undefined && !isFromThisMachine(socket)) asked.destroy(inTheClear(place))
        else asked.end(value === undefined ? undefined : JSON.stringify(value))
      }
      if (socket.connecting) socket.once(place.tls === undefined ? 'connect' : 'secureConnect', send)
      else send()
    })
  })
}

function unsentRequest({ host, port, token, tls }: OperatorTarget, more: RequestOptions): ClientRequest {
  const options = {
    ...more,
    host,
    port,
    lookup: hostNames.forNode(),
    headers: { authorization: `Bearer ${token}` },
  }
  if (tls === undefined) return plainRequest(options)
  const { context, checksHost } = dialTlsOf(tls)
  // A member of the cluster asks for the cluster's certificate, also under a name that the public one covers. nginx
  // needs the first protocol.
  const asMember = { checkServerIdentity: () => undefined, ALPNProtocols: ['http/1.1', linkProtocol] }
  const secure = { secureContext: context, ...(!checksHost && asMember) }
  return tlsRequest({ ...options, ...secure })
}

const inTheClear = ({ host, port }: OperatorTarget): CliFailure =>
  CliFailure.refused(
    `refusing to send the operator token to ${host}:${port} without TLS`,
    'pass --tls or --tls-ca, or run the command on that host',
  )
