/** A second cluster beside the reference deployment: a clock and two servers in strict mode, on one host, without TLS. */
import type { Host } from './host.js'
import type { Site } from './site.js'

const ports = [3781, 3782]

export class StrictCluster {
  /** The servers' addresses, which also name their programs on the host. */
  readonly servers: readonly string[]

  constructor(
    private readonly site: Site,
    readonly host: Host,
  ) {
    this.servers = ports.map((port) => `${host.name}:${port}`)
  }

  /** Starts the programs that are not running, and waits until the cluster commits. */
  async start(): Promise<void> {
    const { host, servers } = this
    this.#start('clock', ['clock', '-lp', '3779', '--bind', '0.0.0.0', '--data', 'clock'])
    const shared = ['-lh', host.name, '--peers', servers.join(), '--clock', `${host.name}:3779`, '--strict']
    for (const [k, name] of servers.entries())
      this.#start(name, [
        'server',
        '-lp',
        `${ports[k]}`,
        '--data',
        `data-${k}`,
        '--silence-limit',
        '6s',
        ...shared,
      ])
    for (const name of servers) {
      const ask = (): Promise<string> => host.run(['curl', '--silent', '--fail', `http://${name}/healthz`])
      await host.programs.get(name)!.until('is healthy', () => ask().then(Boolean, () => false))
    }
  }

  #start(name: string, argv: readonly string[]): void {
    const { serverSecret, httpToken } = this.site.credentials
    if (this.host.programs.get(name)?.isGone !== false)
      this.host.start(name, ['jwp', ...argv], {
        JWP_SECRET: `another-${serverSecret}`,
        JWP_HTTP_TOKEN: httpToken,
      })
  }
}
