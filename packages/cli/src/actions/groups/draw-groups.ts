/** The tables of `jwp groups`. */
import type { GroupReport } from '@jwp/protocol'
import { table } from '../../shared/terminal/table.js'

export function drawGroups(groups: readonly GroupReport[]): string {
  if (groups.length === 0) return 'no consumer groups'
  return table(
    ['NAME', 'FILTER', 'MEMBERS', 'LAG', 'IN FLIGHT', 'DEAD LETTERS', 'MISSED'],
    groups.map((g) => [g.name, g.filter, g.members.length, g.lag, g.inFlight, g.deadLetters, g.missed]),
  )
}

/** One group, followed by its members. */
export function drawMembers(group: GroupReport): string {
  const rows = group.members.map((m) => [m.username, m.server, m.concurrency, m.inFlight])
  const members =
    rows.length === 0 ? 'no members' : table(['USER', 'SERVER', 'CONCURRENCY', 'IN FLIGHT'], rows)
  return `${drawGroups([group])}\n\n${members}`
}
