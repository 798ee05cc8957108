/** What operators and metrics see of the groups. */
import type { GroupReport, LogIndex } from '@jwp/protocol'
import type { Log } from '../../replication/log/log.js'
import type { Archive } from '../history/archive.js'
import { decodeSlices, lastOf } from '../history/chunks.js'
import type { History } from '../history/history.js'
import type { LogTopics } from '../history/log-topics.js'
import type { Selection } from '../history/selection.js'
import type { Group } from './group-rows.js'
import type { Groups } from './groups.js'

export interface GroupReportsNeeds {
  readonly log: Pick<Log, 'base' | 'epochAt'>
  readonly groups: Pick<Groups, 'all' | 'unassigned'>
  readonly history: Pick<History, 'select'>
  readonly logTopics: Pick<LogTopics, 'countAfter'>
  readonly archive: Pick<Archive, 'store' | 'topics'>
  readonly losses: { readonly holes: readonly unknown[] }
}

export class GroupReports {
  constructor(private readonly needs: GroupReportsNeeds) {}

  all(): GroupReport[] {
    return [...this.needs.groups.all.values()]
      .map((group) => this.#of(group))
      .sort((a, b) => (`${a.name} ${a.filter}` < `${b.name} ${b.filter}` ? -1 : 1))
  }

  #of(group: Group): GroupReport {
    const { name, filter, lifetime, deadLetters, missed } = group.row
    const members = [...group.members].map(([key, { username, home, capacity }]) => ({
      username,
      server: home.replace(/#[^#]*$/, ''),
      concurrency: capacity,
      inFlight: group.jobsOf(key),
    }))
    const lag = this.#unassigned(group) + group.jobsOf(undefined)
    const inFlight = members.reduce((sum, member) => sum + member.inFlight, 0)
    return { name, filter, isDurable: lifetime === 'durable', members, lag, inFlight, deadLetters, missed }
  }

  /** Counted once from the indexes; the projection keeps the count current. */
  #unassigned(group: Group): number {
    const { groups, history, logTopics, log, losses } = this.needs
    const counted = groups.unassigned.get(group) ?? -1
    if (counted >= 0) return counted
    const { filter, cursor } = group.row
    const selection = history.select({ filters: [filter], broadcasts: false, obeysPolicies: false })
    const isArchived = cursor < log.base
    const count =
      logTopics.countAfter(cursor, selection) + (isArchived ? this.#archived(cursor, selection) : 0)
    // A history that is still being copied will have more.
    if (!isArchived || losses.holes.length === 0) groups.unassigned.set(group, count)
    return count
  }

  #archived(cursor: LogIndex, selection: Selection): number {
    const { archive, log } = this.needs
    let count = 0
    for (const { topic, newestTimestamp } of archive.topics.matching(selection))
      for (const chunk of archive.store.ofTopic(topic, newestTimestamp, true)) {
        if (chunk.batch.epoch !== log.epochAt(chunk.last) || chunk.first > log.base) continue
        if (chunk.last <= cursor || chunk.lastTimestamp <= selection.floorOf(topic)) break
        const isWhole = chunk.first > cursor && chunk.last <= log.base
        const content = isWhole ? 'whole' : archive.store.read(chunk)
        if (typeof content === 'string') count += chunk.count
        else
          for (const slice of decodeSlices(content))
            count += Math.max(0, Math.min(log.base, lastOf(slice)) - Math.max(cursor, slice.index - 1))
      }
    return count
  }
}
