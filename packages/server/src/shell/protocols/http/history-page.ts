/** GET /history: logs in, asks for one page, and answers with it as JSON. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { ServerCommand } from '@jwp/protocol'
import { historyRequestOf, loginCommand, nextPageQuery } from '@jwp/server/core'
import type { HttpAnswer } from '@jwp/transport'
import type { ClientConnection } from '../../client-connection.js'
import type { Credentials } from './credentials.js'
import { HttpClient } from './http-client.js'
import { badAddress, httpError, refusalOf } from './refusals.js'
import { respond } from './respond.js'

/** Longer than a failover, which a login may have to wait for. */
const timeoutMs = 30_000

export function answerHistory(
  request: IncomingMessage,
  response: ServerResponse,
  credentials: Credentials,
  open: (connection: ClientConnection) => void,
): void {
  request.resume()
  const wanted = historyRequestOf(request.url ?? '')
  if (wanted === undefined) return respond(response, badAddress)
  if (typeof wanted === 'string') return respond(response, httpError(400, 'malformed', wanted))
  const messages: string[] = []
  const finish = (answer: HttpAnswer): void => {
    respond(response, answer)
    // Not in the middle of the server's effects.
    setImmediate(() => client.leave())
  }
  const page = ({
    before,
    after,
    more,
    gap,
  }: Extract<ServerCommand, { command: 'HISTORY_END' }>): HttpAnswer => {
    const cursor = wanted.after === undefined ? before : after
    const rest = JSON.stringify({ cursor, before, after, more, gap }).slice(1)
    return {
      text: `{"messages":[${messages.join(',')}],${rest}\n`,
      contentType: 'application/json',
      ...(more && { headers: { link: `<${nextPageQuery(wanted, cursor)}>; rel="next"` } }),
    }
  }
  const client: HttpClient = new HttpClient(request, {
    onAnswer: (answer) => {
      if (answer.command === 'PING') return client.send({ type: 'pong' })
      if (answer.command === 'LOGIN_SUCCESS') return client.send(wanted)
      const result = answer.command === 'HISTORY_END' ? page(answer) : refusalOf(answer)
      if (result !== undefined) finish(result)
    },
    onMessage: (_position, json) => messages.push(json),
    onEnd: () => finish({ code: 503, text: 'the server is shutting down\n' }),
    unsentBytes: () => 0,
  })
  const timer = setTimeout(() => finish({ code: 503, text: 'the request timed out\n' }), timeoutMs)
  const leave = (): void => {
    clearTimeout(timer)
    client.leave()
  }
  response.on('close', leave)
  open(client)
  client.send(
    loginCommand({ credentials, features: { usesTopics: true, readsHistory: true }, resume: undefined }),
  )
}
