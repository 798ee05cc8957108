/** Prometheus figures of subscriber lag. */
import { clientProtocols } from '@jwp/protocol/internal'
import type { MetricsRegistry } from '@jwp/transport'
import type { ProtocolLag, SubscriberLag } from '../../core/broker/monitoring/clients/subscriber-lag.js'

export function describeLag(registry: MetricsRegistry, lag: () => SubscriberLag): void {
  const byProtocol = (field: keyof ProtocolLag) => (): Map<string, number> =>
    new Map(clientProtocols.map((protocol) => [protocol, lag().get(protocol)?.[field] ?? 0]))
  registry.gauges(
    'jwp_subscriber_lag_max',
    'Unsent messages of the connected subscriber that is furthest behind',
    'protocol',
    byProtocol('max'),
  )
  registry.gauges(
    'jwp_lagging_subscribers',
    'Connected subscribers with unsent messages',
    'protocol',
    byProtocol('subscribers'),
  )
  registry.gauges(
    'jwp_subscribers_behind_retention',
    'Connected subscribers whose oldest unsent messages have been dropped',
    'protocol',
    byProtocol('missing'),
  )
}
