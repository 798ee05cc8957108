/** A minimal router for read-only HTTP endpoints, with access checks and error handling. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { visibleLines } from '@jwp/protocol'
import { SharedAnswer } from './shared-answer.js'

export interface HttpAnswer {
  /** Default: 200. */
  readonly code?: number
  readonly text: string
  /** The same text, for clients that accept gzip. */
  readonly gzipped?: Uint8Array
  /** Default: plain text in UTF-8. */
  readonly contentType?: string
  /** Additional response headers. */
  readonly headers?: Readonly<Record<string, string>>
}

export interface HttpRoute {
  /** Starts with a slash. The query string is ignored when matching. */
  readonly path: string
  /** Produces the response. Requests that arrive close together share one call (`SharedAnswer`). */
  readonly answer: () => HttpAnswer | Promise<HttpAnswer>
  /** The access check: returns a reason to refuse the request, or undefined. If absent, all requests are allowed. */
  readonly whyNot?: (request: IncomingMessage) => string | undefined
  /** Send CORS headers, so that cross-origin pages which pass `whyNot` can read the response. */
  readonly isForPages?: boolean
  /** Omit this path from the hint in 404 responses, because another route links to it. */
  readonly isUnnamed?: boolean
  /** The text of the 503 response when `answer` throws or rejects. A later request tries again. */
  readonly onFailure?: string
}

/**
 * Answers GET and HEAD requests. A request with a wrong path or method, or without access, is refused before the
 * route's handler runs.
 */
export class HttpRouter {
  readonly #routes: ReadonlyMap<string, { route: HttpRoute; shared: SharedAnswer<Promise<HttpAnswer>> }>
  readonly #hint: string

  constructor(routes: readonly HttpRoute[]) {
    this.#routes = new Map(
      routes.map((route) => [
        route.path,
        // The async wrapper turns a synchronous throw into a rejection.
        { route, shared: new SharedAnswer(async () => route.answer()) },
      ]),
    )
    const paths = routes.filter(({ isUnnamed }) => isUnnamed !== true).map(({ path }) => path)
    this.#hint = `try ${paths.slice(0, -1).join(', ')}${paths.length > 1 ? ' or ' : ''}${paths.at(-1) ?? ''}\n`
  }

  readonly answer = (request: IncomingMessage, response: ServerResponse): void => {
    request.resume()
    response.setHeader('x-content-type-options', 'nosniff')
    const found = this.#routes.get((request.url ?? '/').split('?', 1)[0]!)
    if (found === undefined) return send(response, { code: 404, text: this.#hint })
    if (request.method !== 'GET' && request.method !== 'HEAD')
      return send(response, {
        code: 405,
        text: 'only GET is allowed\n',
        headers: { allow: 'GET, HEAD' },
      })
    const { route, shared } = found
    const whyNot = route.whyNot?.(request)
    if (whyNot !== undefined) return send(response, { code: 403, text: `${whyNot}\n` })
    const { origin } = request.headers
    if (route.isForPages) response.setHeader('vary', 'origin')
    if (route.isForPages && origin !== undefined) response.setHeader('access-control-allow-origin', origin)
    shared.get().then(
      (answer) => {
        send(response, answer)
      },
      () => {
        send(response, { code: 503, text: `${route.onFailure ?? 'temporarily unavailable'}\n` })
      },
    )
  }
}

function send(
  response: ServerResponse,
  { code = 200, text, gzipped, contentType = 'text/plain; charset=utf-8', headers }: HttpAnswer,
): void {
  const isGzipped = gzipped !== undefined && acceptsGzip(response.req)
  if (gzipped !== undefined) response.appendHeader('vary', 'accept-encoding')
  if (isGzipped) response.setHeader('content-encoding', 'gzip')
  response.writeHead(code, { 'content-type': contentType, ...headers })
  response.end(isGzipped ? gzipped : text)
}

const acceptsGzip = ({ headers }: IncomingMessage): boolean =>
  String(headers['accept-encoding'])
    .split(',')
    .some((coding) => /^\s*gzip\s*(?:$|;\s*q=(?![0.]+\s*$))/i.test(coding))

/** A JSON response. Control characters are escaped, since curl may print it to a terminal. */
export const jsonAnswer = (value: object): HttpAnswer => ({
  text: visibleLines(`${JSON.stringify(value, null, 2)}\n`),
  contentType: 'application/json',
})
