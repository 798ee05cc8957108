/** `jwp events`: GET `/server-events?last=N`, and with `follow=true` all that comes, until the reader ends it. */
import type { ServerResponse } from 'node:http'
import { liveStreamHeaders } from '@jwp/transport'
import type { EventFeed } from './event-feed.js'
import { refuse, type OperatorRoute } from './operator-api.js'

/** Who has not read so much is told later how many events it has missed. */
const mostUnreadBytes = 262_144
/** An empty line: a reader whose server hangs, or whose line is cut, notices that. */
const beatEveryMs = 5_000

/** @param whyFull there is no room for one more reader: it counts as a client */
export function eventsRoute(
  feed: Pick<EventFeed, 'last' | 'follow' | 'lineOf'>,
  whyFull: (response: ServerResponse) => string | undefined,
): OperatorRoute {
  return {
    path: '/server-events',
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
    else if (missed > 0 || response.writableLength > mostUnreadBytes) missed++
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
