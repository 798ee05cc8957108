/** Reports on consumer groups for operators, metrics and returning MQTT sessions. */
import type { GroupReport } from '@jwp/protocol'
import type { Group } from './group-rows.js'
import { deadLettersOf, lossesAhead, openJobs } from './jobs-reader.js'
import type { GroupParts } from './parts.js'
import { isShared } from '../mqtt-sessions/rows.js'

export class GroupReports {
  constructor(private readonly needs: GroupParts) {}

  /**
   * Counts each new group's jobs while they are all still in the log. Later, some may exist only in another server's
   * history.
   */
  tick(): void {
    const { groups, log } = this.needs
    for (const group of groups.uncounted)
      if (groups.all.get(group.id) === group && group.row.cursor >= log.base) this.#unassigned(group)
    groups.uncounted.clear()
  }

  all(): GroupReport[] {
    return [...this.needs.groups.all.values()]
      .map((group) => this.#of(group))
      .sort((a, b) => (`${a.name} ${a.filter}` < `${b.name} ${b.filter}` ? -1 : 1))
  }

  /**
   * Whether a group has missed jobs of this session's shared subscriptions since the session's last progress.
   * @returns undefined while other servers are being asked
   */
  hasMissedFor(session: string): boolean | undefined {
    const { persistent, groups } = this.needs
    const mark = persistent.get(session, 'p')?.mark ?? Infinity
    let isKnown = true
    for (const [shared, { qos, after }] of persistent.all(session, 's')) {
      if (qos === 0 || !isShared(shared)) continue
      const [, name = '', ...levels] = shared.split('/')
      const group = groups.all.get(groups.idOf({ name, filter: levels.join('/') }))
      if (group === undefined) continue
      const { missedAt = 0, missedUpTo = 0 } = group.row
      if (missedAt > mark && missedUpTo > after) return true
      const lost = lossesAhead(this.needs, group.row, after)
      if (lost === undefined) isKnown = false
      else if (lost > 0) return true
    }
    return isKnown ? false : undefined
  }

  #of(group: Group): GroupReport {
    const { name, filter, lifetime, deadLetters } = group.row
    const lost = this.#missedAhead(group)
    const missed = group.row.missed + lost
    const members = [...group.members].map(([key, { username, home, capacity }]) => ({
      username,
      server: home.replace(/#[^#]*$/, ''),
      concurrency: capacity,
      inFlight: group.jobsOf(key),
    }))
    const lag = this.#unassigned(group, lost) + this.#revived(group) + group.jobsOf(undefined)
    const inFlight = members.reduce((sum, member) => sum + member.inFlight, 0)
    return { name, filter, isDurable: lifetime === 'durable', members, lag, inFlight, deadLetters, missed }
  }

  /** The number of lost jobs ahead of the cursor. They are added to `missed` only when the cursor passes them. */
  #missedAhead(group: Group): number {
    const { remoteReads, log } = this.needs
    // No job is lost if the log still reaches back to the cursor. Ignore the root's count, an upper bound that it
    // corrects only once a second.
    if (group.row.cursor >= log.base) return 0
    // A report cannot wait for other servers, so use the count of the root, which has asked them.
    const lost = remoteReads.isPossible(true) ? group.row.missedAhead : lossesAhead(this.needs, group.row)
    return lost ?? 0
  }

  /** The dead letters that wait to run again. */
  #revived({ row }: Group): number {
    const { deadCursor = 0, deadUpTo = 0 } = row
    const countAfter = (index: number): number =>
      openJobs(this.needs, deadLettersOf(row), index, Infinity).count().count
    return deadCursor < deadUpTo ? countAfter(deadCursor) - countAfter(deadUpTo) : 0
  }

  /**
   * The number of jobs after the cursor. They are counted once from the indexes, and the projection then keeps the
   * count current.
   * @param lost an upper bound of the jobs that no server has
   */
  #unassigned(group: Group, lost = 0): number {
    const { groups, openReader, log, remoteReads } = this.needs
    const { filter, cursor, lifetime } = group.row
    const counted = groups.unassigned.get(group) ?? -1
    // Recount a shared subscription whose cursor is older than the log, because the history drops its QoS 0 messages
    // without recording a loss.
    const isCounted = counted >= 0 && (lifetime !== 'shared' || cursor >= log.base)
    if (isCounted && lost === 0) return counted
    const reader = openReader({ filters: [filter], broadcasts: false, start: cursor, end: Infinity })
    const { count, isFinal } = reader.count()
    // `count` comes from this server's history, and omits jobs that were evicted here but that other servers still
    // have. The incrementally updated `counted` includes them.
    if (isCounted) return Math.max(count, counted - lost)
    const mayLack = cursor < log.base && remoteReads.isPossible(true)
    const lacking = mayLack
      ? openJobs(this.needs, group.row, cursor, log.base, 'none').lostIn(cursor, log.base)
      : 0
    if (isFinal && lacking === 0) groups.unassigned.set(group, count)
    return count + Math.max(0, lacking - lost)
  }
}
