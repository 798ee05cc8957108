/** Relays the live page's operator requests from the local page, which is not a server, to one that is. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { failRequest } from '@jwp/transport'
import { readBody } from '../common/read-body.js'

/**
 * Sends a request to a running server with that server's operator token, and resolves with its JSON answer.
 * @param url the path and query
 * @param body undefined: GET
 */
export type AskOperatorApi = (
  url: string,
  body: object | undefined,
) => Promise<{ readonly code: number; readonly text: string }>

/**
 * The routes to relay: only those that a server itself opens to the dashboard. The relay uses the operator token, which
 * would allow much more, such as taking a backup.
 */
const methodsByPath = new Map([
  ['/clients', ['GET']],
  ['/clients/show', ['GET']],
  ['/clients/why', ['GET']],
  ['/clients/kick', ['POST']],
  ['/topics', ['GET']],
  ['/topics/tree', ['GET']],
  ['/messages', ['GET', 'POST']],
  ['/groups', ['GET', 'POST']],
])

/** The same limit as in a server's operator API. */
const maxBodyBytes = 16_384

type Answer = Awaited<ReturnType<AskOperatorApi>>

export class OperatorRelay {
  constructor(
    private readonly ask: AskOperatorApi,
    private readonly whyNoAccess: (request: IncomingMessage) => string | undefined,
  ) {}

  /** Handles the request, or returns false if its path is not a relayed route. */
  answer(request: IncomingMessage, response: ServerResponse): boolean {
    const methods = methodsByPath.get(request.url?.split('?', 1)[0] ?? '')
    if (methods === undefined) return false
    this.#relay(request, methods)
      .then(({ code, text }) => {
        request.resume()
        response.writeHead(code, {
          'content-type': 'application/json',
          'cache-control': 'no-store',
          'x-content-type-options': 'nosniff',
          ...(code === 405 && { allow: methods.join(', ') }),
        })
        response.end(text)
      })
      .catch((error: unknown) => failRequest(response, error))
    return true
  }

  async #relay(request: IncomingMessage, methods: readonly string[]): Promise<Answer> {
    const whyNot = this.whyNoAccess(request)
    if (whyNot !== undefined) return refusal(403, whyNot)
    if (!methods.includes(request.method!)) return refusal(405, `use ${methods.join(' or ')}`)
    let body: object | undefined
    try {
      if (request.method === 'POST')
        body = (JSON.parse(await readBody(request, maxBodyBytes)) ?? {}) as object
    } catch (error) {
      return refusal(400, (error as Error).message)
    }
    return this.ask(request.url!, body).catch((error: Error) => refusal(502, error.message))
  }
}

const refusal = (code: number, error: string): Answer => ({ code, text: `${JSON.stringify({ error })}\n` })
