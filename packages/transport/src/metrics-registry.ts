/** Prometheus metrics that are read from existing state when scraped. */
import { performance } from 'node:perf_hooks'
import { serverProtocolVersions, softwareVersion } from '@jwp/protocol'
import type { HttpAnswer } from './http-router.js'
import { OpenDescriptors } from './open-descriptors.js'
import { loadPromClient, type PromClient } from './prom-client.js'

/**
 * Default metrics that are too expensive. Some list every socket, which takes 10 to 30 ms for 8,000 (servers count
 * their clients themselves), and the others wake an idle process.
 */
const expensiveMetrics = [
  'process_open_fds',
  ...['handles', 'requests', 'resources'].flatMap((what) => [
    `nodejs_active_${what}`,
    `nodejs_active_${what}_total`,
  ]),
  ...['', 'min_', 'max_', 'mean_', 'stddev_', 'p50_', 'p90_', 'p99_'].map(
    (which) => `nodejs_eventloop_lag_${which}seconds`,
  ),
]

/** The library samples event-loop lag even if it is never read, so use the longest timer interval, 24 days. */
const neverMs = 2 ** 31 - 1

export class MetricsRegistry {
  readonly #library = loadPromClient()
  readonly #registry = new this.#library.Registry()
  readonly #refresh: () => unknown

  /**
   * Registers the version and the process metrics (`process_…`, `nodejs_…`).
   *
   * @param refresh called and awaited before each scrape, so that all its values come from one instant
   * @throws Error if the library cannot be loaded
   */
  constructor(refresh: () => unknown = () => undefined) {
    this.#refresh = refresh
    const descriptors = new OpenDescriptors()
    this.#library.collectDefaultMetrics({
      register: this.#registry,
      eventLoopMonitoringPrecision: neverMs,
    })
    for (const name of expensiveMetrics) this.#registry.removeSingleMetric(name)
    this.counter(
      'nodejs_eventloop_active_seconds_total',
      'Time the event loop was busy',
      () => performance.eventLoopUtilization().active / 1_000,
    )
    this.gauge('process_open_fds', 'Number of open file descriptors.', () => descriptors.count())
    const [oldest, newest] = serverProtocolVersions.map(String)
    const about = { version: softwareVersion, protocol_oldest: oldest!, protocol_newest: newest! }
    new this.#library.Gauge({
      name: 'jwp_version_info',
      help: 'Always 1; labels give the software version and supported protocol versions',
      labelNames: Object.keys(about),
      registers: [this.#registry],
    }).set(about, 1)
  }

  /** Registers a gauge, whose value may rise and fall. */
  gauge(name: string, help: string, read: () => number): void {
    new this.#library.Gauge({
      name,
      help,
      registers: [this.#registry],
      collect(this: PromClient.Gauge) {
        this.set(read())
      },
    })
  }

  /** Several gauges of one name, distinguished by a label. */
  gauges(name: string, help: string, label: string, read: () => ReadonlyMap<string, number>): void {
    new this.#library.Gauge({
      name,
      help,
      labelNames: [label],
      registers: [this.#registry],
      collect(this: PromClient.Gauge) {
        this.reset()
        for (const [value, amount] of read()) this.set({ [label]: value }, amount)
      },
    })
  }

  /** Registers a counter, whose value only rises while the process runs. */
  counter(name: string, help: string, read: () => number): void {
    new this.#library.Counter({
      name,
      help,
      registers: [this.#registry],
      collect(this: PromClient.Counter) {
        this.reset()
        this.inc(read())
      },
    })
  }

  /** Several counters of one name, distinguished by a label. */
  counters(name: string, help: string, label: string, read: () => ReadonlyMap<string, number>): void {
    new this.#library.Counter({
      name,
      help,
      labelNames: [label],
      registers: [this.#registry],
      collect(this: PromClient.Counter) {
        this.reset()
        for (const [value, count] of read()) this.inc({ [label]: value }, count)
      },
    })
  }

  async answer(): Promise<HttpAnswer> {
    await this.#refresh()
    return { text: await this.#registry.metrics(), contentType: this.#registry.contentType }
  }
}
