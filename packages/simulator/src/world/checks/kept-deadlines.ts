/**
 * A server does not poll every component's deadline after each turn. Checks that it still wakes in time for all of
 * them.
 */
import type { Inspection } from '@jwp/server/core'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'

export class KeptDeadlines extends Checker implements Observer {
  serverTurnEnded(server: ServerProcess, { timed }: Inspection): void {
    const wakesMs = server.core.nextDeadlineMs() ?? Infinity
    if (wakesMs <= server.nowMs) return
    for (const piece of timed) {
      const lateMs = wakesMs - (piece.nextDeadlineMs?.() ?? Infinity)
      if (lateMs > 0)
        this.accuse(
          'deadlines are kept',
          `${server.id} wakes ${lateMs} ms late for ${piece.constructor.name}`,
        )
    }
  }
}
