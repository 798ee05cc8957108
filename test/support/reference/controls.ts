/**
 * The controls: the same hosts, address, users and ACLs, with a single Mosquitto or Redis on alpha in place of JWP. A
 * scenario that fails on its control expects too much.
 */
import { topicsOfUser, users } from './credentials.js'
import { Deployment } from './deployment.js'
import type { Host } from './host.js'
import { shippedProxyFile, startHaproxy, untilListening } from './proxies.js'

/** The shipped file without what only JWP has: further servers, `/healthz` and the PROXY protocol. */
const haproxyForOneBroker = (): string =>
  shippedProxyFile('haproxy.cfg').replace(
    /^ *(option httpchk|default-server|server (beta|gamma|\w+-unchecked)) .*\n/gm,
    '',
  )

abstract class Control extends Deployment {
  /** Writes the broker's configuration, and returns its command. */
  protected abstract configure(host: Host): Promise<string[]>

  async start(): Promise<void> {
    await this.site.start()
    this.site.credentials.installCertificate(this.site.alpha, 'server')
    for (const host of [this.site.alpha, this.site.proxy]) await this.startServices(host)
  }

  async startServer(host: Host): Promise<void> {
    await untilListening(host, host.start('server', await this.configure(host)), 3781)
  }

  brokerHost(): Host {
    return this.site.alpha
  }

  hostOf(): Promise<Host> {
    return Promise.resolve(this.site.alpha)
  }

  protected async startServices(host: Host): Promise<void> {
    if (host === this.site.proxy) await startHaproxy(host, haproxyForOneBroker())
    else if (host === this.site.alpha) await this.startServer(host)
  }
}

export class MosquittoDeployment extends Control {
  protected async configure(host: Host): Promise<string[]> {
    const { passwords } = this.site.credentials
    const passwordFile = host.configure(
      'passwords',
      users.map((user) => `${user}:${passwords[user]}\n`).join(''),
    )
    await host.run(['mosquitto_passwd', '-U', passwordFile])
    const acl = users.flatMap((user) => [
      `user ${user}\n`,
      ...topicsOfUser[user].map((filter) => `topic readwrite ${filter}\n`),
    ])
    const lines = [
      'user root',
      'listener 3781',
      'certfile /etc/jwp/server.crt',
      'keyfile /etc/jwp/server.key',
      `password_file ${passwordFile}`,
      `acl_file ${host.configure('acl', acl.join(''))}`,
      // The closest that Mosquitto comes to --data: it saves its state after every change.
      'persistence true',
      'persistence_location /var/lib/',
      'autosave_on_changes true',
      'autosave_interval 1',
      ...['error', 'warning', 'notice'].map((type) => `log_type ${type}`),
    ]
    return ['mosquitto', '-c', host.configure('mosquitto.conf', `${lines.join('\n')}\n`)]
  }
}

export class RedisDeployment extends Control {
  protected configure(host: Host): Promise<string[]> {
    const lines = [
      'port 0',
      'tls-port 3781',
      'tls-cert-file /etc/jwp/server.crt',
      'tls-key-file /etc/jwp/server.key',
      'tls-auth-clients no',
      'dir /var/lib',
      'user default off',
      `user web on >${this.site.credentials.passwords.web} &* +@all`,
    ]
    return Promise.resolve(['redis-server', host.configure('redis.conf', `${lines.join('\n')}\n`)])
  }
}
