/** `jwp backup`: a copy of this server's data, streamed as fast as the client reads it. */
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { setImmediate } from 'node:timers/promises'
import { aboutBackupOf, backupBytes } from '../backup/backup-file.js'
import { redactedHistory } from '../backup/history-section.js'
import { refuse, type OperatorRoute, type OperatorServer } from './operator-api.js'

/** A backup keeps disk space from being freed, so a stalled download is ended. */
const stallLimitMs = 120_000

export const backupRoute = ({ core }: OperatorServer): OperatorRoute => ({
  path: '/backup',
  parameters: ['allow-stale'],
  stream: (query, response) => {
    // Every root's log has at least its marker entry.
    if (core().inspect().lastIndex === 0)
      return refuse(response, 503, `${core().status().name} has no data, and has yet to join its cluster`)
    const why = query.has('allow-stale') ? undefined : core().whyStale()
    if (why !== undefined) return refuse(response, 503, `this server's data may be stale: ${why}`)
    const about = aboutBackupOf(core().status(), core().figures(), Date.now())
    response.writeHead(200, { 'content-type': 'application/octet-stream' })
    const messages = core().backup()
    // Copy the history in the same event-loop turn as the log, so that no message is missing from both.
    const history = core().inspect().copyHistory()
    const parts = redactedHistory(history?.parts, core().inspect().redaction())
    response.once('close', () => {
      messages.return?.()
      history?.close()
    })
    response.setTimeout(stallLimitMs, () => response.destroy())
    // Send the headers now, since preparing large tables takes a while.
    response.flushHeaders()
    // Ignore errors: an interrupted download lacks the final checksum, so the client can tell that it is incomplete.
    prepare(messages.preparation)
      .then(() => pipeline(Readable.from(backupBytes(about, messages, parts)), response))
      .catch(() => response.destroy())
  },
})

/** Takes one step per turn. Unlike a query, a backup has no time limit. */
async function prepare(steps: Iterator<unknown>): Promise<void> {
  while (steps.next().done !== true) await setImmediate()
}
