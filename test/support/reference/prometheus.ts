/** Prometheus with the rules of deploy/monitoring. Every duration is shortened alike, also its default intervals. */
import { readFileSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { caFile } from './credentials.js'
import type { Host } from './host.js'
import { inCheckout } from './paths.js'
import type { Site } from './site.js'

export type Labels = Readonly<Record<string, string>>

export interface Series {
  readonly metric: Labels
  readonly value: readonly [time: number, value: string]
}

export interface TargetGroup {
  readonly targets: readonly string[]
  readonly labels: Labels
}

/** How long a minute lasts. */
export const minuteMs = 3_000

const minutesPer: Readonly<Record<string, number>> = { s: 1 / 60, m: 1, h: 60, d: 1_440 }

/** Shortens the ranges in queries, and the `for` of rules. */
export const shortened = (text: string): string =>
  text.replace(
    /(?<=\[|for: )(\d+)([smhd])\b/g,
    (_, amount: string, unit: string) => `${Math.round(Number(amount) * minutesPer[unit]! * minuteMs)}ms`,
  )

export class Prometheus {
  constructor(
    private readonly site: Site,
    private readonly host: Host,
  ) {}

  /** Scrapes these targets as the job `jwp`, and as another job itself and a program that is down. */
  async start(groups: readonly TargetGroup[]): Promise<void> {
    const { host } = this
    const interval = `${minuteMs}ms`
    const rules = shortened(readFileSync(inCheckout('deploy/monitoring/alerts.yaml'), 'utf8'))
    const configuration = {
      global: { scrape_interval: interval, scrape_timeout: interval, evaluation_interval: interval },
      rule_files: [host.configure('alerts.yaml', rules)],
      scrape_configs: [
        {
          job_name: 'jwp',
          scheme: 'https',
          tls_config: { ca_file: caFile },
          authorization: { credentials: this.site.credentials.httpToken },
          file_sd_configs: [{ files: ['/etc/jwp/targets.json'], refresh_interval: '1s' }],
        },
        { job_name: 'other', static_configs: [{ targets: ['localhost:9090', 'localhost:9091'] }] },
      ],
    }
    this.setTargets(groups)
    const file = host.configure('prometheus.yaml', stringify(configuration))
    const flags = [`--config.file=${file}`, '--storage.tsdb.path=/var/lib/prometheus']
    await host.start('prometheus', ['prometheus', ...flags]).untilPrinted('Server is ready')
  }

  setTargets(groups: readonly TargetGroup[]): void {
    this.host.configure('targets.new', JSON.stringify(groups))
    renameSync(join(this.host.folder, 'jwp/targets.new'), join(this.host.folder, 'jwp/targets.json'))
  }

  async query(expression: string): Promise<Series[]> {
    const request = ['--data-urlencode', `query=${expression}`, 'http://localhost:9090/api/v1/query']
    const answer = await this.host.run(['curl', '--silent', '--fail-with-body', ...request])
    return (JSON.parse(answer) as { data: { result: Series[] } }).data.result
  }

  /** The alerts that are pending or firing now. */
  async activeAlerts(): Promise<string[]> {
    return alertsIn(await this.query('ALERTS'))
  }

  /** The alerts that have fired at any time since then. */
  async firedSince(unixMs: number): Promise<string[]> {
    return alertsIn(
      await this.query(`last_over_time(ALERTS{alertstate="firing"}[${Date.now() - unixMs + 1}ms])`),
    )
  }
}

/** Names each alert with its server, or else its cluster, and any part: `JwpOrphan beta:3781`, `JwpNoRoot staging`. */
function alertsIn(series: readonly Series[]): string[] {
  const names = series.map(({ metric }) =>
    [metric['alertname'], metric['instance'] ?? metric['cluster'], metric['part']].join(' '),
  )
  return [...new Set(names.map((name) => name.trim()))].sort()
}
