/**
 * `jwp events`: GET `/server-events?last=N` returns recent events. With `follow=true` it streams new ones until the
 * reader disconnects.
 */
import type { ServerResponse } from 'node:http'
import { liveStreamHeaders } from '@jwp/transport'
import type { EventFeed } from './event-feed.js'
import { refuse, type OperatorRoute } from './operator-api.js'

/** A reader with more unread bytes than this misses events, and is later told how many. */
const maxUnreadBytes = 262_144
/** The interval of heartbeats (empty lines), by which a reader detects a hung server or a broken connection. */
const beatEveryMs = 5_000

/** @param whyFull why the connection limit refuses another reader, which counts as a client */
export function eventsRoute(
  feed: Pick<EventFeed, 'last' | 'follow' | 'lineOf'>,
  whyFull: (response: ServerResponse) => string | undefined,
): OperatorRoute {
  return {
    path: '/server-events',
    parameters: ['last', 'follow'],
    stream: (query, response) => {
      const last = Number(query.get('last') ?? Infinity)
      if (Number.isNaN(last)) return refuse(response, 400, 'last must be a number of events')
      const full = query.get('follow') === 'true' ? whyFull(response) : undefined
      if (full !== undefined) return refuse(response, 503, full)
      response.writeHead(200, { 'content-type': 'application/x-ndjson', ...liveStreamHeaders })
      response.write(feed.last(last).join('') || '\n')
      if (query.get('follow') === 'true') follow(feed, response)
      else response.end()
    },
  }
}

function follow(feed: Pick<EventFeed, 'follow' | 'lineOf'>, response: ServerResponse): void {
  let missed = 0
  const unfollow = feed.follow((line) => {
    if (line === undefined) response.end()
    else if (missed > 0 || response.writableLength > maxUnreadBytes) missed++
    else response.write(line)
  })
  response.on('drain', () => {
    if (missed === 0) return
    const message = `${missed} events were dropped because the reader was too slow`
    response.write(feed.lineOf({ event: 'missed', count: missed, message }))
    missed = 0
  })
  const beat = setInterval(() => {
    if (missed === 0) response.write('\n')
  }, beatEveryMs)
  response.once('close', () => {
    clearInterval(beat)
    unfollow()
  })
}
