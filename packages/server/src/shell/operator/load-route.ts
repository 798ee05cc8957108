/** What `jwp top` asks each server, again and again: how it is, and what it has to do. */
import type { ServerStatus } from '@jwp/protocol'
import { steadyUnixMs } from '@jwp/lines'
import type { LoadReport, ServerFigures } from '@jwp/server/core'
import { withoutSecrets } from '../http-routes.js'
import type { OperatorRoute, OperatorServer } from './operator-door.js'

export interface LoadAnswer {
  /** The server's watch, which never goes back, in Unix milliseconds. */
  readonly nowMs: number
  /** Without secrets. */
  readonly status: ServerStatus
  readonly figures: ServerFigures
  readonly report: LoadReport
  /** Processor time since the start, of all threads. */
  readonly cpuMs: number
  readonly memoryBytes: number
}

/** GET `/load?after=INDEX`: topics are those of the messages after this place of the log. */
export const loadRoute = ({ core }: OperatorServer): OperatorRoute => ({
  path: '/load',
  read: (query) => {
    const after = Number(query.get('after') ?? Infinity)
    if (Number.isNaN(after)) throw new Error('after must be a log index')
    const { user, system } = process.cpuUsage()
    const answer = {
      nowMs: steadyUnixMs(),
      status: withoutSecrets(core().status()) as ServerStatus,
      figures: core().figures(),
      report: core().loadReport(after),
      cpuMs: (user + system) / 1_000,
      memoryBytes: process.memoryUsage.rss(),
    } satisfies LoadAnswer
    return [200, answer]
  },
})
