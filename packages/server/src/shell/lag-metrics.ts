/** Prometheus figures of subscriber lag. Counting it is a query that runs between turns, so a scrape may not wait. */
import { clientProtocols } from '@jwp/protocol/internal'
import type { MetricsRegistry } from '@jwp/transport'
import type { ProtocolLag, SubscriberLag } from '../core/broker/monitoring/clients/subscriber-lag.js'

export type CountLag = () => Promise<SubscriberLag>

/** A scrape waits this long for a count. A slower one serves the next scrape. */
const maxWaitMs = 250
/** A count is followed by a pause of this many times its duration, however often the server is scraped. */
const restFactor = 4

export class LagSampler {
  latest: SubscriberLag = new Map()
  #nextMs = 0

  constructor(private readonly count: CountLag) {}

  /** Starts a count if one is due, and waits briefly for it. */
  async refresh(): Promise<void> {
    if (performance.now() < this.#nextMs) return
    let timer: NodeJS.Timeout | undefined
    await Promise.race([this.#sample(), new Promise((resolve) => (timer = setTimeout(resolve, maxWaitMs)))])
    clearTimeout(timer)
  }

  async #sample(): Promise<void> {
    const startMs = performance.now()
    this.#nextMs = Infinity
    // If the server is too busy for queries, the previous count stands.
    this.latest = await this.count().catch(() => this.latest)
    const endMs = performance.now()
    this.#nextMs = endMs + restFactor * (endMs - startMs)
  }
}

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
