/** The part of a device's row that says what it has subscribed to for as long as it is known, connected or not. */
import { maxDurableFilters, openEnd, type LogIndex, type PresenceRow } from '@jwp/protocol'

/** To be spread into what the row becomes. */
export function durableOf({ durable }: PresenceRow): Pick<PresenceRow, 'durable'> {
  return durable === undefined ? {} : { durable }
}

/** What it has already holds from where it did. What is too much does not hold: who has asked for it is told. */
export function rowWithDurable(row: PresenceRow, filters: readonly string[], after: LogIndex): PresenceRow {
  const before = row.durable ?? []
  const known = new Set(before.map(([filter]) => filter))
  const begun = [...new Set(filters)]
    .filter((filter) => !known.has(filter))
    .slice(0, maxDurableFilters - before.length)
    .map((filter) => [filter, after] as const)
  if (begun.length === 0) return row
  return { ...knownSince(row, after), durable: [...before, ...begun].sort(([, a], [, b]) => a - b) }
}

export function rowWithoutDurable(row: PresenceRow, filters: readonly string[]): PresenceRow {
  const { durable = [], ...others } = row
  const left = durable.filter(([filter]) => !filters.includes(filter))
  return left.length === 0 ? others : { ...others, durable: left }
}

/** Of what its durable filters match, a device that is away is owed all after this place; Infinity: it has none. */
export function durableStart({ durable, cursor }: Pick<PresenceRow, 'durable' | 'cursor'>): LogIndex {
  return durable === undefined ? Infinity : Math.max(cursor, durable[0]![1])
}

/**
 * In a log that was healed otherwise, a device's first login may have come to stand after what was sent to it since. As
 * long as its row tells of nothing but that login, it counts from where the subscription does.
 *
 * That login may be over: its server was cut off, and declared gone before the subscription came up. A later login that
 * got nothing leaves the same row, so this holds only where no other filter would bring its messages again. With the
 * offline policy `all`, messages without a topic may then come again: after a partition that is better than a loss.
 */
function knownSince(row: PresenceRow, after: LogIndex): PresenceRow {
  const { cursor, windows, connections, durable } = row
  const [first, ...others] = windows
  const isAtFirstLogin =
    first?.[0] === cursor && (first[1] === openEnd || durable === undefined) && others.length === 0
  if (after >= cursor || !isAtFirstLogin) return row
  return {
    ...row,
    cursor: after,
    connections: connections.map(([home, number, from]) => [home, number, Math.min(from, after)] as const),
  }
}
