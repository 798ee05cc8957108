/** A broadcast as a line of JSON, for programs that read our output. */
import type { Broadcast } from '@jwp/client'
import { visibleJson } from '@jwp/protocol'
import { exactJsonOf } from './exact-json.js'

export function broadcastLine(broadcast: Broadcast): string {
  const { topic, user, time, timestamp, cursor, index, activity, publisher, n, past, deadLetter } = broadcast
  const about = { ...(topic === undefined ? {} : { topic }), ...(past === undefined ? {} : { [past]: true }) }
  const head = JSON.stringify({
    ...about,
    user,
    time: time.toISOString(),
    timestamp,
    cursor,
    index,
    publisher,
    n,
    retain: broadcast.retain,
    removed: broadcast.removed,
    deadLetter,
  })
  return visibleJson(`${head.slice(0, -1)},"activity":${exactJsonOf(activity, true)}}`)
}
