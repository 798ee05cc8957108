/** A request that logs in, sends the broker one read, and responds with its result. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { ServerCommand } from '@jwp/protocol'
import { loginCommand } from '@jwp/server/core'
import type { BrokerCommand, ClientConnection } from '../../clients/client-connection.js'
import type { Credentials } from './credentials.js'
import { HttpClient, type HttpClientHandlers } from './http-client.js'
import { refusalOf } from './refusals.js'
import { respond, type Answer } from './respond.js'

export interface Read {
  readonly command: BrokerCommand
  readonly onMessage: NonNullable<HttpClientHandlers['onMessage']>
  /** The HTTP response for the command that ends the read; undefined for any other command. */
  readonly answerTo: (command: ServerCommand) => Answer | undefined
}

/** The request timeout: longer than a failover, which a login may have to wait for. */
const timeoutMs = 30_000

/** @param read the read to perform, or the error response to an invalid request */
export function readOnce(
  request: IncomingMessage,
  response: ServerResponse,
  credentials: Credentials,
  read: Read | Answer,
  open: (connection: ClientConnection) => void,
): void {
  request.resume()
  if (!('command' in read)) return respond(response, read)
  const finish = (answer: Answer): void => {
    respond(response, answer)
    // Defer the disconnect, since the server's effects are still being executed.
    setImmediate(() => client.leave())
  }
  const client: HttpClient = new HttpClient(request, {
    onAnswer: (answer) => {
      if (answer.command === 'PING') return client.send({ type: 'pong' })
      if (answer.command === 'LOGIN_SUCCESS') return client.send(read.command)
      const result = read.answerTo(answer) ?? refusalOf(answer)
      if (result !== undefined) finish(result)
    },
    onMessage: read.onMessage,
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
