/** `jwp log`: a range of this server's retained log, or the audit trail. Secrets and their hashes are left out. */
import { LogRun, unixMsOfTimestamp, type AuditRow, type LogIndex } from '@jwp/protocol'
import { entryWords } from '@jwp/server/core'
import { nodePlatform } from '../common/platform.js'
import type { OperatorRoute, OperatorServer } from './operator-api.js'
import type { OperatorAnswer } from './operator-requests.js'

/** The most log entries per response. A higher value needs fewer requests, but blocks other work for longer. */
const maxEntries = 500

export function logRoute({ core }: OperatorServer): OperatorRoute {
  const entriesFrom = (asked: LogIndex): OperatorAnswer => {
    const { entryAt } = core().inspect()
    const redaction = core().inspect().redaction()
    const { first, applied } = core().status().log
    const from = Math.max(first, asked)
    const entries: object[] = []
    let index = from
    for (; index <= applied && entries.length < maxEntries; index++) {
      const entry = entryAt(index)
      if (entry === undefined) continue
      const { timestamp, kind, publisher, n, topic } = entry
      const says = entryWords(redaction.ofRun(LogRun.of(entry)).entryAt(0), nodePlatform)
      entries.push({ place: index, time: timeOf(timestamp), kind, publisher, n, topic, says })
    }
    return [200, { first, applied, next: index, entries }]
  }
  return {
    path: '/log',
    parameters: ['from', 'admin'],
    read: (query) => {
      if (query.has('admin')) return [200, { changes: core().auditTrail().map(shownChange) }]
      const from = Number(query.get('from') ?? 1)
      if (!Number.isSafeInteger(from) || from < 0) return [400, { error: 'from must be a log index' }]
      return entriesFrom(from)
    },
  }
}

const timeOf = (timestamp: number): string => nodePlatform.isoTime(unixMsOfTimestamp(timestamp))

const shownChange = ({ index, timestamp, by, says }: AuditRow): object => ({
  place: index,
  time: timeOf(timestamp),
  by,
  says,
})
