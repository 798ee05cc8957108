/** GET /events: carries an `EventSession` over an HTTP response. */
import { randomBytes } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { asSessionToken } from '@jwp/protocol'
import { EventSession, parseEventId, sse, type EventRequest, type ServerCore } from '@jwp/server/core'
import { liveStreamHeaders, type HttpAnswer } from '@jwp/transport'
import { eventsQueryOf } from '../../../core/protocols/http/events-query.js'
import type { ClientConnection } from '../../clients/client-connection.js'
import { nodePlatform } from '../../common/platform.js'
import { HttpClient } from './http-client.js'
import { badAddress, refusalOf } from './refusals.js'
import { respond } from './respond.js'

/** Unread bytes above which the subscriber is served from the log at its own pace, as over TCP. */
const highWaterBytes = 1_048_576
const heartbeatEveryMs = 10_000
/** How long a lagging server waits to reach a subscriber's position, which may no longer exist on any server. */
const catchUpTimeoutMs = 2_000
const catchUpPollMs = 20

export interface EventStreamNeeds {
  readonly open: (connection: ClientConnection) => void
  readonly core: () => Pick<ServerCore, 'lineageTo' | 'isBehind' | 'isStranded' | 'wasRestoredWithout'>
}

export async function streamEvents(
  request: IncomingMessage,
  response: ServerResponse,
  credentials: EventRequest['credentials'],
  needs: EventStreamNeeds,
): Promise<void> {
  // No further request is read from this connection, even after a refusal.
  response.setHeader('connection', 'close')
  const query = eventsQueryOf(request.url ?? '')
  if (query === undefined) return respond(response, badAddress)
  if (typeof query === 'string') return respond(response, { code: 400, text: `${query}\n` })
  const { filters, from } = query
  const lastId = lastEventIdOf(request) ?? query.lastEventId
  const cursor = parseEventId(lastId)
  // Starting anew would skip, without a gap, what the subscriber has missed.
  if (cursor === undefined && lastId !== '')
    return respond(response, {
      code: 400,
      text: 'the last event id is invalid: leave it out to start anew\n',
    })
  const untilMs = performance.now() + catchUpTimeoutMs
  while (cursor !== undefined && needs.core().isBehind(cursor) && performance.now() < untilMs)
    await sleep(catchUpPollMs)
  if (response.destroyed) return
  if (cursor !== undefined && needs.core().isStranded(cursor))
    return rejectStream(response, {
      code: 503,
      text: 'this server has not caught up with the cluster, and is behind the stream\n',
    })
  const session = asSessionToken(randomBytes(16).toString('hex'))
  const resume = cursor && { cursor, lineage: needs.core().lineageTo(cursor), session }
  const wanted = { credentials, filters, from, resume }
  const isRestored = cursor !== undefined && needs.core().wasRestoredWithout(cursor)
  serve(request, response, { ...wanted, isRestored }, needs)
}

/**
 * A new EventSource cannot send the header, so its page puts the id in the address. When it reconnects by itself, its
 * header has the newer id.
 */
function lastEventIdOf({ headers }: IncomingMessage): string | undefined {
  const header = headers['last-event-id']
  // Node reads headers as Latin-1, and browsers send the id in UTF-8.
  return header === undefined ? undefined : Buffer.from(String(header), 'latin1').toString()
}

/** An EventSource gives up for good on any status but 200, so it is told of temporary failures inside a stream. */
export function rejectStream(response: ServerResponse, answer: HttpAnswer): void {
  const isEventSource = /text\/event-stream/i.test(response.req.headers.accept ?? '')
  if (answer.code !== 503 || !isEventSource) return respond(response, answer)
  response.writeHead(200, { 'content-type': 'text/event-stream', ...liveStreamHeaders })
  response.end(sse.retryLater(answer.text))
}

function serve(
  request: IncomingMessage,
  response: ServerResponse,
  wanted: EventRequest,
  needs: EventStreamNeeds,
): void {
  let isBlocked = false
  const end = (): void => {
    if (!response.headersSent) rejectStream(response, { code: 503, text: 'the server is shutting down\n' })
    else response.end()
    // Do not wait for the socket to close: a subscriber that does not read could stay a client indefinitely.
    client.leave()
  }
  const session = new EventSession(wanted, {
    toServer: (command) => client.send(command),
    write: (text) => {
      if (response.writableEnded) return
      if (!response.headersSent)
        response.writeHead(200, { 'content-type': 'text/event-stream', ...liveStreamHeaders })
      if (request.method === 'HEAD') return end()
      response.write(text)
      if (isBlocked || response.writableLength <= highWaterBytes) return
      isBlocked = true
      client.onBlocked?.()
    },
    reject: (command) => {
      const refusal = refusalOf(command)
      if (refusal !== undefined) rejectStream(response, refusal)
    },
    end,
  })
  const client: HttpClient = new HttpClient(request, {
    onAnswer: (answer) => {
      if (!response.writableEnded) session.command(answer)
    },
    onMessage: (position, json) => {
      if (!response.writableEnded) session.message(position, json)
    },
    onEnd: end,
    unsentBytes: () => response.writableLength,
  })
  response.on('drain', () => {
    if (!isBlocked) return
    isBlocked = false
    client.onDrained?.()
  })
  const heartbeat = setInterval(() => session.heartbeat(isBlocked), heartbeatEveryMs)
  response.on('close', () => {
    clearInterval(heartbeat)
    client.leave()
  })
  needs.open(client)
  session.start(nodePlatform)
}
