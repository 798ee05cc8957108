/**
 * The operator API: a list of HTTP routes, one for each command. Every request needs the operator token, even from
 * loopback. The dashboard's routes also accept a pass, a browser credential that is obtained with that token.
 * `/servers/NAME/PATH` is the route `/PATH` of the server NAME.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { unescape } from 'node:querystring'
import { answerWithoutEnd, failRequest, jsonAnswer } from '@jwp/transport'
import type { Address } from '@jwp/protocol'
import type { ServerCore, ServerInput } from '@jwp/server/core'
import type { ClientShell } from '../clients/client-shell.js'
import type { OpenFeeds } from '../common/open-feeds.js'
import { readBody } from '../common/read-body.js'
import { onlyFields } from './body-fields.js'
import type { ClusterQueries } from './cluster-queries.js'
import { Busy } from './job-runner.js'
import type { OperatorAccess } from './operator-access.js'
import type { OperatorAnswer, OperatorRequests } from './operator-requests.js'
import { whyNotParameters } from './query-fields.js'
import type { ServerRelay } from './server-relay.js'

/** The limit of a POST body. Its strings have limits of their own. */
const defaultMaxBodyBytes = 16_384

/** What a route may use of its server, once that has started. */
export interface OperatorServer {
  readonly core: () => ServerCore
  readonly handle: (input: ServerInput) => void
  readonly self: () => Address
  readonly clients: ClientShell
  readonly requests: Pick<OperatorRequests, 'ask'>
  readonly cluster: Pick<ClusterQueries, 'askAll' | 'run' | 'walk'>
}

export interface OperatorRoute {
  readonly path: string
  /** Whether the web dashboard may use this route with a pass, its substitute for the operator token. */
  readonly isForPages?: boolean
  /** The query parameters of a GET. Any other is refused. */
  readonly parameters?: readonly string[]
  /** The fields of a POST body, besides `by`. Any other is refused. */
  readonly fields?: readonly string[]
  /** Handles GET. */
  readonly read?: (
    query: URLSearchParams,
    request: IncomingMessage,
  ) => OperatorAnswer | Promise<OperatorAnswer>
  /** Handles POST with a JSON body. If it throws, the error's message is sent with status 400. */
  readonly change?: (body: Record<string, unknown>) => Promise<OperatorAnswer>
  /** The limit of a POST body, if the route needs more than the default. */
  readonly maxBodyBytes?: number
  /** Handles a GET with a long or endless response, which the handler writes itself. */
  readonly stream?: (query: URLSearchParams, response: ServerResponse) => void
}

export interface OperatorApiNeeds {
  readonly routes: readonly OperatorRoute[]
  readonly access: OperatorAccess
  readonly relay: ServerRelay
  readonly feeds: OpenFeeds
  readonly onRefused: (request: IncomingMessage, info: string) => void
}

/** `pipeline` alone waits for `close` seven times, so a relayed stream exceeds the ten at which Node reports a leak. */
const maxStreamListeners = 20

export class OperatorApi {
  constructor(private readonly needs: OperatorApiNeeds) {}

  /** Handles the request, or returns false if its path is not an operator route. */
  answer(request: IncomingMessage, response: ServerResponse): boolean {
    const { routes, access, feeds, onRefused } = this.needs
    const [, server, url] = /^(?:\/servers\/([^/?]+)(?=\/))?(.*)$/s.exec(request.url ?? '')!
    const [path, query] = url!.split(/\?(.*)/s)
    const route = routes.find((each) => each.path === path)
    if (route === undefined) return false
    const isRelayed = server === undefined && access.redeemTicket(request)
    const whyNot = isRelayed ? undefined : access.whyNot(request, route.isForPages && server === undefined)
    if (whyNot !== undefined) {
      onRefused(request, whyNot)
      request.resume()
      refuse(response, 403, whyNot)
      return true
    }
    const stream = request.method === 'GET' ? route.stream : undefined
    if (stream !== undefined) {
      response.setMaxListeners(maxStreamListeners)
      answerWithoutEnd(request, response)
      // A relayed stream is ended by the server that has checked the token.
      feeds.add(response, () => (isRelayed ? undefined : access.whyNot(request)))
    }
    const answerHere = async (): Promise<void> => {
      const parameters = new URLSearchParams(query)
      const fault = whyNotParameters(parameters, request.method === 'POST' ? [] : (route.parameters ?? []))
      if (fault !== undefined) {
        request.resume()
        return refuse(response, 400, fault)
      }
      if (stream === undefined) return send(response, await answerOf(route, request, response, parameters))
      request.resume()
      stream(parameters, response)
    }
    const answering =
      server === undefined ? answerHere() : this.#relay(server, url!, request, response, answerHere)
    answering.catch((error: unknown) => failRequest(response, error))
    return true
  }

  async #relay(
    server: string,
    url: string,
    request: IncomingMessage,
    response: ServerResponse,
    answerHere: () => Promise<void>,
  ): Promise<void> {
    const outcome = await this.needs.relay.relay(unescape(server), url, request, response)
    if (outcome === undefined || response.destroyed) return
    if (outcome === 'here') return answerHere()
    request.resume()
    send(response, outcome)
  }
}

async function answerOf(
  { read, change, stream, fields = [], maxBodyBytes = defaultMaxBodyBytes }: OperatorRoute,
  request: IncomingMessage,
  response: ServerResponse,
  query: URLSearchParams,
): Promise<OperatorAnswer> {
  try {
    if (request.method === 'POST' && change !== undefined) {
      const body = (JSON.parse(await readBody(request, maxBodyBytes)) ?? {}) as Record<string, unknown>
      onlyFields(body, [...fields, 'by'])
      return await change(body)
    }
    request.resume()
    if (request.method === 'GET' && read !== undefined) return await read(query, request)
  } catch (error) {
    return [error instanceof Busy ? 503 : 400, { error: (error as Error).message }]
  }
  const methods = [(read ?? stream) && 'GET', change && 'POST'].filter((method) => method !== undefined)
  response.setHeader('allow', methods.join(', '))
  return [405, { error: `only ${methods.join(' and ')} ${methods.length > 1 ? 'are' : 'is'} allowed` }]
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
