/** `jwp log`: a stretch of the log that this server keeps, or what operators have changed. Secrets and their hashes stay here. */
import { unixMsOfTimestamp, type LogIndex } from '@jwp/protocol'
import { entryWords, type ServerCore } from '@jwp/server/core'
import { nodePlatform } from '../platform.js'
import type { OperatorRoute, OperatorServer } from './operator-door.js'
import type { OperatorAnswer } from './operator-requests.js'

/** Entries in one answer. Raise: fewer questions. Lower: other work waits less. */
const mostEntries = 500

export function logRoute({ core }: OperatorServer): OperatorRoute {
  const entriesFrom = (asked: LogIndex): OperatorAnswer => {
    const { entryAt } = core().inspect()
    const { first, applied } = core().status().log
    const from = Math.max(first, asked)
    const entries: object[] = []
    let place = from
    for (; place <= applied && entries.length < mostEntries; place++) {
      const entry = entryAt(place)
      if (entry === undefined) continue
      const { timestamp, kind, publisher, n, topic } = entry
      const says = entryWords(entry, nodePlatform)
      entries.push({ place, time: timeOf(timestamp), kind, publisher, n, topic, says })
    }
    return [200, { first, applied, next: place, entries }]
  }
  return {
    path: '/log',
    read: (query) => {
      if (query.has('admin')) return [200, { changes: core().auditTrail().map(shownChange) }]
      const from = Number(query.get('from') ?? 1)
      if (!Number.isSafeInteger(from) || from < 0) return [400, { error: 'from must be a log index' }]
      return entriesFrom(from)
    },
  }
}

const timeOf = (timestamp: number): string => nodePlatform.isoTime(unixMsOfTimestamp(timestamp))

const shownChange = ({
  index,
  timestamp,
  by,
  says,
}: ReturnType<ServerCore['auditTrail']>[number]): object => ({
  place: index,
  time: timeOf(timestamp),
  by,
  says,
})
