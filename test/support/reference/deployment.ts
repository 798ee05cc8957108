/**
 * The reference deployment: the output of `jwp init` on three hosts behind HAProxy and nginx, with its faults. Faults of links are in
 * `site.network`, and those of disks and single programs in `Host` and `Program`.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { User } from './credentials.js'
import type { Host } from './host.js'
import { JwpServers, type Settings } from './jwp-servers.js'
import type { Program } from './program.js'
import { startHaproxy, startNginx } from './proxies.js'
import { Site } from './site.js'

/** What a scenario needs from JWP and from the broker that serves as its control. */
export abstract class Deployment {
  readonly site = new Site()

  /** After a failure, call `site.stop()` all the same. */
  abstract start(): Promise<void>

  /** Starts a host's broker, and waits until it serves clients. */
  abstract startServer(host: Host): Promise<void>

  /** The host whose broker stands in for this host's: itself, or the control's only one. */
  abstract brokerHost(host: Host): Host

  /** The host whose broker has this user's only connection. */
  abstract hostOf(user: User): Promise<Host>

  /** Starts the programs that run on this host after a boot. */
  protected abstract startServices(host: Host): Promise<void>

  /** The broker's process on a host. */
  server(host: Host): Program {
    const server = host.programs.get('server')
    if (server === undefined) throw new Error(`the host ${host.name} has no server`)
    return server
  }

  /** As `systemctl restart`: SIGTERM, SIGKILL after 10 s, and a new start. */
  async restartServer(host: Host): Promise<void> {
    await this.server(host).leave(10_000)
    await this.startServer(host)
  }

  async bootHost(host: Host): Promise<void> {
    if (host.isUp) throw new Error(`the host ${host.name} is up`)
    await this.site.boot(host)
    await this.startServices(host)
  }
}

export class JwpDeployment extends Deployment {
  readonly jwp: JwpServers

  /** @param settings additions to every server.yaml; `strict: false` gives the available mode */
  constructor(settings: Settings = {}) {
    super()
    this.jwp = new JwpServers(this.site, settings)
  }

  async start(): Promise<void> {
    await this.site.start()
    await this.jwp.install()
    await this.startServices(this.site.proxy)
  }

  startServer(host: Host): Promise<void> {
    return this.jwp.start(host)
  }

  brokerHost(host: Host): Host {
    return host
  }

  async hostOf(user: User): Promise<Host> {
    const list = await this.jwp.operate(this.site.alpha, 'clients', 'list', '--json')
    const { clients } = JSON.parse(list) as { clients: { username?: string; server: string }[] }
    const client = clients.find(({ username }) => username === user)
    if (client === undefined) throw new Error(`${user} is not connected: ${list}`)
    return this.site.host(client.server.split(':')[0]!)
  }

  protected async startServices(host: Host): Promise<void> {
    const generated = (file: string): string => readFileSync(join(this.jwp.folder, 'proxy', file), 'utf8')
    if (host === this.site.proxy)
      await Promise.all([
        startHaproxy(host, generated('haproxy.cfg')),
        startNginx(host, generated('nginx.conf')),
      ])
    else if (this.site.servers.includes(host)) await this.jwp.startUnits(host)
  }
}
