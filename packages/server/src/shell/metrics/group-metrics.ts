/** Prometheus figures of consumer groups. Clients choose the names, so the number of label values is bounded. */
import type { GroupReport } from '@jwp/protocol'
import type { MetricsRegistry } from '@jwp/transport'

const maxLabels = 100
/** The label for all groups beyond the limit. No real group can have this name. */
const otherGroups = '+'

export function describeGroups(registry: MetricsRegistry, groups: () => readonly GroupReport[]): void {
  const gauge = (name: string, help: string, read: (group: GroupReport) => number): void =>
    registry.gauges(name, help, 'group', () => sumsByLabel(groups(), read))
  gauge('jwp_group_lag', 'Jobs waiting for a member or for their next attempt', ({ lag }) => lag)
  gauge('jwp_group_in_flight', 'Jobs that members hold', ({ inFlight }) => inFlight)
  gauge('jwp_group_members', 'Members in the cluster', ({ members }) => members.length)
  gauge(
    'jwp_group_dead_letters',
    'Dead letters since the group was created',
    ({ deadLetters }) => deadLetters,
  )
  gauge('jwp_group_missed', 'Upper bound of the jobs that were evicted or expired', ({ missed }) => missed)
}

/** Durable groups get their labels first, so that short-lived ones do not displace them. */
function sumsByLabel(
  groups: readonly GroupReport[],
  read: (group: GroupReport) => number,
): Map<string, number> {
  const sums = new Map<string, number>()
  for (const group of groups.toSorted((a, b) => Number(b.isDurable) - Number(a.isDurable))) {
    const label = sums.has(group.name) || sums.size < maxLabels ? group.name : otherGroups
    sums.set(label, (sums.get(label) ?? 0) + read(group))
  }
  return sums
}
