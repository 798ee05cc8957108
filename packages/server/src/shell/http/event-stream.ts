/**
 * GET /events: what a client hears, as server-sent events: all broadcasts, or the topics that the address asks for.
 * Each has its place as its id, so that a reader goes on there.
 */
import { randomBytes } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import {
  asSessionToken,
  positionAtEnd,
  publisherOf,
  sessionIdOf,
  type Epoch,
  type Lineage,
  type LogIndex,
} from '@jwp/protocol'
import type { HttpAnswer } from '@jwp/transport'
import { valuesIn } from '@jwp/server/core'
import type { ClientConnection } from '../client-connection.js'
import { nodePlatform } from '../platform.js'
import { credentialsOf } from './credentials.js'
import { HttpClient } from './http-client.js'
import { pastWishOf } from './past-wish.js'
import { badAddress, refusalOf, type Told } from './refusals.js'

/** Unread bytes above which the reader is served from the log at its own pace, as over TCP. */
const highWaterBytes = 1_048_576
/** A line that means nothing keeps proxies from closing a silent stream, and what was written before counts as read. */
const beatEveryMs = 10_000

interface Place {
  readonly epoch: Epoch
  readonly index: LogIndex
}

export interface EventStreamNeeds {
  /** Users may log in with tokens. */
  readonly takesTokens: boolean
  readonly open: (connection: ClientConnection) => void
  /** What a reader has seen that was given this place. */
  readonly lineageTo: (place: Place) => Lineage
}

export function streamEvents(
  request: IncomingMessage,
  response: ServerResponse,
  needs: EventStreamNeeds,
): void {
  // Nothing more is read of this connection, also if the answer is a refusal.
  response.setHeader('connection', 'close')
  const filters = valuesIn(request.url ?? '', 'subscribe')
  if (filters === undefined) return answer(response, badAddress)
  const from = pastWishOf(request.url ?? '')
  if (typeof from === 'string') return answer(response, { code: 400, text: `${from}\n` })
  if (from !== undefined && filters.length === 0)
    return answer(response, {
      code: 400,
      text: 'what was said before comes of topics: add subscribe=team/red\n',
    })
  const seen = placeFrom(request.headers['last-event-id'])
  /** Who has been here goes on there. Else what was said before comes first. */
  const beginsAnew = seen === undefined && filters.length > 0
  let last: Place | undefined
  let isBlocked = false
  const write = (text: string): void => {
    if (response.writableEnded) return
    response.write(text)
    if (isBlocked || response.writableLength <= highWaterBytes) return
    isBlocked = true
    client.onBlocked?.()
  }
  const begin = (): void => {
    if (response.headersSent) return
    response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' })
    write(':\n\n')
  }
  /** False: the reader has been there. This server may not have known yet what it had, so that it comes again. */
  const reaches = ({ epoch, index }: Place): boolean => {
    if ([seen, last].some((had) => had?.epoch === epoch && index <= had.index)) return false
    last = { epoch, index }
    return true
  }
  const hear = (line: string): void => {
    if (response.writableEnded) return
    const place = positionAtEnd(line)
    if (place !== undefined) {
      begin()
      // It has no id: a reader that comes back goes on after what was new.
      if (place.past !== undefined) write(`data: ${line}\n\n`)
      else if (reaches(place)) write(`id: ${place.index} ${place.epoch}\ndata: ${line}\n\n`)
      return
    }
    const told = JSON.parse(line) as Told & Place
    if (told.command === 'PING') return client.sayCommand({ command: 'PONG' })
    if (!response.headersSent) {
      // Filters that are forbidden are named after the success, if there are any: whatever comes next tells.
      if (told.command === 'LOGIN_SUCCESS' && filters.length > 0)
        return client.sayCommand(
          beginsAnew ? { command: 'SUBSCRIBE', filters, ...(from && { from }) } : { command: 'PING' },
        )
      const refusal = refusalOf(told)
      if (refusal !== undefined) return answer(response, refusal)
      begin()
    }
    if (told.command === 'GAP') write(`event: gap\ndata: ${line}\n\n`)
    // An id without data moves the place on, and is no event.
    if (told.command === 'AT' && reaches(told)) write(`id: ${told.index} ${told.epoch}\n\n`)
    if (told.command === 'UNSUBSCRIBED') {
      // The permission is withdrawn. A browser asks again by itself, and is told so.
      response.end()
      // Not only when the socket closes: a reader that does not read would stay a client for as long as it likes.
      client.leave()
    }
  }
  const client = new HttpClient(request, {
    onLines: (lines) => {
      for (const line of lines.toString().trimEnd().split('\n')) hear(line)
    },
    onEnd: () => {
      if (!response.headersSent) response.writeHead(503)
      response.end()
    },
    unsentBytes: () => response.writableLength,
  })
  response.on('drain', () => {
    if (!isBlocked) return
    isBlocked = false
    client.onDrained?.()
  })
  let written: Place | undefined
  const beat = setInterval(() => {
    if (written !== undefined) client.sayCommand({ command: 'DELIVERED', ...written })
    written = isBlocked || last === undefined ? undefined : { epoch: last.epoch, index: last.index }
    if (!isBlocked) write(':\n\n')
  }, beatEveryMs)
  response.on('close', () => {
    clearInterval(beat)
    client.leave()
  })
  needs.open(client)
  const credentials = credentialsOf(request, needs.takesTokens)
  client.sayCommand({
    ...{ command: 'LOGIN', ...credentials, features: ['resume'] },
    ...(filters.length === 0
      ? {}
      : {
          ...{ features: ['resume', 'topics'], broadcasts: false },
          ...(beginsAnew ? {} : { subscribe: filters }),
        }),
    ...(seen === undefined ? {} : { resume: resumeAt(credentials.username, needs.lineageTo(seen)) }),
  })
}

function answer(response: ServerResponse, { code = 200, text }: HttpAnswer): void {
  response.writeHead(code, { 'content-type': 'text/plain; charset=utf-8', 'cache-control': 'no-store' })
  response.end(text)
}

/** A session of its own: only what was seen matters of it. */
function resumeAt(username: string, lineage: Lineage): object {
  const session = asSessionToken(randomBytes(16).toString('hex'))
  return { session, publisher: publisherOf(sessionIdOf(session, username, nodePlatform), undefined), lineage }
}

function placeFrom(id: string | string[] | undefined): Place | undefined {
  // Node takes headers for Latin 1, and browsers send what they were given, in UTF-8.
  const text = Buffer.from(String(id), 'latin1').toString()
  const parts = /^(\d{1,15}) (.+)$/.exec(text)
  return parts === null ? undefined : { index: Number(parts[1]), epoch: parts[2] as Epoch }
}
