/** The clock's Prometheus metrics. They are read from existing state when scraped. */
import { ticksPerMs } from '@jwp/protocol'
import { MetricsRegistry } from '@jwp/transport'
import type { ClockEngine, LeadershipState } from './clock-engine.js'

/** @throws Error if the metrics library cannot be loaded */
export function clockMetrics(engine: ClockEngine, servers: () => number): MetricsRegistry {
  const metrics = new MetricsRegistry()
  const state = (): ClockEngine['state'] => engine.state
  metrics.gauge('jwp_clock_servers', 'Connected servers', servers)
  metrics.counter('jwp_clock_timestamps_total', 'Timestamps issued', () => state().served)
  metrics.counter('jwp_clock_refusals_total', 'Requests rejected', () => state().refused)
  metrics.gauge(
    'jwp_clock_waiting_requests',
    'Requests waiting for the ceiling to be persisted',
    () => state().waiting,
  )
  metrics.gauge('jwp_clock_last_timestamp', 'Last timestamp issued', () => state().last)
  metrics.gauge(
    'jwp_clock_reserve_ms',
    'Time left before the ceiling must be raised',
    () => (state().ceiling - state().last) / ticksPerMs,
  )
  metrics.gauge('jwp_clock_ceiling', 'Persisted upper bound on issued timestamps', () => state().ceiling)
  if (engine.leadership !== undefined) {
    const leadership = (): LeadershipState => engine.leadership!
    metrics.gauge('jwp_clock_is_leader', '1 while this clock is the leader', () =>
      leadership().isLeader ? 1 : 0,
    )
    metrics.gauge('jwp_clock_knows_leader', '1 while a leader is known', () =>
      leadership().isLeader || leadership().leader !== undefined ? 1 : 0,
    )
    metrics.gauge(
      'jwp_clock_lease_left_ms',
      'Time left on the leader lease; 0 on a standby',
      () => leadership().leaseLeftMs,
    )
    metrics.counter(
      'jwp_clock_reigns_total',
      'Terms in which this clock became leader',
      () => leadership().terms,
    )
    metrics.counter('jwp_clock_sent_on_total', 'Requests redirected to the leader', () => leadership().sentOn)
    metrics.counter(
      'jwp_clock_store_failures_total',
      'Failed etcd requests',
      () => leadership().storeFailures,
    )
  }
  return metrics
}
