/**
 * The operator API: a list of HTTP routes, one for each command. Every request needs the operator token, even from
 * loopback. The dashboard's routes also accept a pass, a browser credential that is obtained with that token.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { TLSSocket } from 'node:tls'
import { isFromThisMachine } from '@jwp/lines'
import { answerWithoutEnd, bearerOf, failRequest, isSameText, jsonAnswer } from '@jwp/transport'
import type { Address } from '@jwp/protocol'
import type { ServerCore, ServerInput } from '@jwp/server/core'
import type { ClientShell } from '../client-shell.js'
import type { OpenFeeds } from '../open-feeds.js'
import { readBody } from '../read-body.js'
import type { TreeWatch } from '../watch/tree-watch.js'
import type { ClusterQueries } from './cluster-queries.js'
import { Busy } from './job-runner.js'
import type { OperatorAnswer, OperatorRequests } from './operator-requests.js'

/** The limit of a POST body. Its strings have limits of their own. */
const maxBodyBytes = 16_384

/** What a route may use of its server, once that has started. */
export interface OperatorServer {
  readonly core: () => ServerCore
  readonly handle: (input: ServerInput) => void
  readonly self: () => Address
  readonly clients: ClientShell
  readonly requests: Pick<OperatorRequests, 'ask'>
  readonly cluster: Pick<ClusterQueries, 'askAll' | 'run' | 'walk'>
  readonly watch: TreeWatch
}

export interface OperatorRoute {
  readonly path: string
  /** Whether the web dashboard may use this route with a pass, its substitute for the operator token. */
  readonly isForPages?: boolean
  /** Handles GET. */
  readonly read?: (query: URLSearchParams) => OperatorAnswer | Promise<OperatorAnswer>
  /** Handles POST with a JSON body. If it throws, the error's message is sent with status 400. */
  readonly change?: (body: Record<string, unknown>) => Promise<OperatorAnswer>
  /** Handles a GET with a long or endless response, which the handler writes itself. */
  readonly stream?: (query: URLSearchParams, response: ServerResponse) => void
}

export class OperatorApi {
  /** @param token returns the current operator token */
  constructor(
    private readonly token: () => string,
    private readonly feeds: OpenFeeds,
    private readonly routes: readonly OperatorRoute[],
    private readonly onRefused: (request: IncomingMessage, info: string) => void,
    private readonly isOperatorPass: (pass: string) => boolean = () => false,
  ) {}

  /** Handles the request, or returns false if its path is not an operator route. */
  answer(request: IncomingMessage, response: ServerResponse): boolean {
    const [path, query] = (request.url ?? '').split(/\?(.*)/s)
    const route = this.routes.find((each) => each.path === path)
    if (route === undefined) return false
    const whyNot = whyNoOperator(
      request,
      this.token(),
      route.isForPages === true ? this.isOperatorPass : undefined,
    )
    if (whyNot !== undefined) {
      this.onRefused(request, whyNot)
      request.resume()
      send(response, [403, { error: whyNot }])
    } else if (request.method === 'GET' && route.stream !== undefined) {
      request.resume()
      answerWithoutEnd(request, response)
      this.feeds.add(response, () => whyNoOperator(request, this.token()))
      route.stream(new URLSearchParams(query), response)
    } else
      answerOf(route, request, response, new URLSearchParams(query))
        .then((answer) => send(response, answer))
        .catch((error: unknown) => failRequest(response, error))
    return true
  }
}

async function answerOf(
  { read, change, stream }: OperatorRoute,
  request: IncomingMessage,
  response: ServerResponse,
  query: URLSearchParams,
): Promise<OperatorAnswer> {
  try {
    if (request.method === 'POST' && change !== undefined)
      return await change(
        (JSON.parse(await readBody(request, maxBodyBytes)) ?? {}) as Record<string, unknown>,
      )
    request.resume()
    if (request.method === 'GET' && read !== undefined) return await read(query)
  } catch (error) {
    return [error instanceof Busy ? 503 : 400, { error: (error as Error).message }]
  }
  const methods = [(read ?? stream) && 'GET', change && 'POST'].filter((method) => method !== undefined)
  response.setHeader('allow', methods.join(', '))
  return [405, { error: `only ${methods.join(' and ')} ${methods.length > 1 ? 'are' : 'is'} allowed` }]
}

/** Why this request does not come from an operator. */
export function whyNoOperator(
  request: IncomingMessage,
  token: string,
  isPass?: (pass: string) => boolean,
): string | undefined {
  const given = bearerOf(request)
  if (given === undefined) return 'the operator token is required as a bearer token'
  const { socket } = request
  const isSecret = (socket as Partial<TLSSocket>).encrypted === true || isFromThisMachine(socket)
  if (!isSecret) return 'remote operator requests require TLS'
  return isSameText(given, token) || isPass?.(given) === true ? undefined : 'wrong operator token'
}

/** Sends an error, for a route that writes its own response. */
export function refuse(response: ServerResponse, code: number, error: string): void {
  send(response, [code, { error }])
}

function send(response: ServerResponse, [code, answer]: OperatorAnswer): void {
  const { text, contentType = 'application/json' } = jsonAnswer(answer)
  response.writeHead(code, {
    'content-type': contentType,
    'cache-control': 'no-store',
    'x-content-type-options': 'nosniff',
  })
  response.end(text)
}
