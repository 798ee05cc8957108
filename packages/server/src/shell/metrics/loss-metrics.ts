/** Prometheus figures of messages that have been lost, or soon will be. */
import type { ServerStatus } from '@jwp/protocol'
import { backlogLimits, lossCauses } from '@jwp/protocol/internal'
import type { MetricsRegistry } from '@jwp/transport'

export function describeLosses(registry: MetricsRegistry, status: () => ServerStatus): void {
  // Every cause starts at 0, since Prometheus sees no increase in a series that appears with its first loss.
  const byCause = (kind: string) => (): Map<string, number> => {
    const counts = new Map(lossCauses.map((cause) => [cause, 0]))
    for (const loss of status().losses ?? []) if (loss.kind === kind) counts.set(loss.cause, loss.count)
    return counts
  }
  registry.counters(
    'jwp_pending_dropped_total',
    'Messages dropped here while a backlog, MQTT session or group waited for them',
    'cause',
    byCause('pending'),
  )
  registry.counters(
    'jwp_history_evicted_total',
    'Messages dropped here that a retention policy should keep',
    'cause',
    byCause('history'),
  )
  registry.gauges(
    'jwp_last_loss_age_seconds',
    'Time since this server last lost a message for this cause; with --data, also before a restart',
    'cause',
    () => {
      const oldestFirst = (status().losses ?? []).toSorted((a, b) => b.agoMs - a.agoMs)
      return new Map(oldestFirst.map(({ cause, agoMs }) => [cause, agoMs / 1_000]))
    },
  )
}

export function describeBacklogs(registry: MetricsRegistry, status: () => ServerStatus): void {
  registry.gauges(
    'jwp_backlogs_near_limit',
    'Backlogs of MQTT sessions, durable subscriptions and groups that have reached 80% of a limit',
    'limit',
    () => {
      const sums = new Map<string, number>(backlogLimits.map((limit) => [limit, 0]))
      for (const { limit, backlogs } of status().backlogs?.nearLimit ?? [])
        sums.set(limit, sums.get(limit)! + backlogs)
      return sums
    },
  )
  registry.gauges(
    'jwp_group_kept_dead_letters',
    'Dead letters that are still stored and have not been retried',
    'group',
    () => new Map(status().backlogs?.deadLetters.map(({ group, count }) => [group, count])),
  )
}
