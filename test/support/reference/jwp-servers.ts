/** The servers, clocks and etcd members of the reference deployment, with the files that `jwp init` writes. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ServerStatus } from '@jwp/protocol'
import { eventually } from '@jwp/transport'
import { stringify } from 'yaml'
import { caFile, topicsOfUser, users } from './credentials.js'
import type { Host } from './host.js'
import { initCluster, type Settings } from './init-cluster.js'
import { jwpScript } from './paths.js'
import type { Program } from './program.js'
import type { Site } from './site.js'

export type { Settings }

const tlsFlags = ['--tls-cert', '/etc/jwp/server.crt', '--tls-key', '/etc/jwp/server.key', '--tls-ca', caFile]

/** About 3,000 short messages fill the log. */
const smallLimits = { 'retention-age': '30s', 'retention-bytes': '1MiB', 'history-bytes': '256MiB' }

export class JwpServers {
  /** The `jwp` script for the next start of a server or clock. Change it to run another release. */
  program = jwpScript
  /** The folder that `jwp init` has written. */
  readonly folder: string
  readonly #site: Site

  /** @param settings additions to every server.yaml; `strict: false` gives the available mode, with one clock */
  constructor(site: Site, settings: Settings) {
    this.#site = site
    this.folder = initCluster(site, { ...smallLimits, ...settings })
    for (const host of [...site.servers, site.proxy])
      for (const file of readdirSync(join(this.folder, host.name)))
        host.configure(file, readFileSync(join(this.folder, host.name, file)))
    for (const host of site.servers) host.environment['JWP_OPERATOR_TOKEN'] = site.credentials.operatorToken
  }

  get clockHosts(): Host[] {
    return this.#site.servers.filter((host) => this.#unitOf(host, 'clock') !== undefined)
  }

  /** Founds the cluster, and adds the users and their ACLs. */
  async install(): Promise<void> {
    await Promise.all(this.#site.servers.map((host) => this.startUnits(host)))
    await this.untilOneTree()
    const host = this.#site.alpha
    const rules = users.flatMap((user) =>
      topicsOfUser[user].flatMap((filter) =>
        ['publish', 'subscribe'].map((may) => ({ verdict: 'allow', may, filter, who: `user:${user}` })),
      ),
    )
    await this.operate(host, 'access', 'apply', host.configure('acl.yaml', stringify({ rules })))
    const { passwords } = this.#site.credentials
    await Promise.all(
      users.map((user) => this.operate(host, 'users', 'add', user, '--new-secret', passwords[user])),
    )
  }

  /** Starts what systemd would start when this host boots, and waits until its server is healthy. */
  async startUnits(host: Host): Promise<void> {
    if (this.#unitOf(host, 'etcd') !== undefined) this.startEtcd(host)
    await Promise.all([this.clockHosts.includes(host) && this.startClock(host), this.start(host)])
  }

  startEtcd(host: Host): Program {
    return this.#startUnit(host, 'etcd')
  }

  async startClock(host = this.#site.alpha): Promise<void> {
    const clock = this.#startUnit(host, 'clock')
    await clock.until('is healthy', async () => (await this.#get(host, '/healthz', 3779)) !== undefined)
  }

  /** Runs etcdctl against a host's etcd member, with that host's certificate. */
  etcdctl(host: Host, ...argv: string[]): Promise<string> {
    const tls = ['--cacert=/etc/jwp/etcd-ca.crt', '--cert=/etc/jwp/etcd.crt', '--key=/etc/jwp/etcd.key']
    return host.run(['etcdctl', `--endpoints=https://${host.name}:3777`, ...tls, ...argv])
  }

  /** Starts a host's server, and waits until it is healthy. */
  async start(host: Host): Promise<void> {
    const server = this.#startUnit(host, 'server')
    await server.until('is healthy', async () => (await this.#get(host, '/healthz')) !== undefined)
  }

  /** Runs an operator's command on a server's host, against that server. */
  operate(host: Host, ...argv: string[]): Promise<string> {
    return this.operateWith(this.program, host, ...argv)
  }

  /** @param program the `jwp` script of any release */
  operateWith(program: string, host: Host, ...argv: string[]): Promise<string> {
    return host.run([process.execPath, program, ...argv, '-rh', host.name, '-rp', '3781', ...tlsFlags])
  }

  /** Undefined if the server does not answer. */
  async status(host: Host): Promise<ServerStatus | undefined> {
    const text = await this.#get(host, '/status')
    return text === undefined ? undefined : (JSON.parse(text) as ServerStatus)
  }

  /** Undefined if the server does not answer. */
  metrics(host: Host): Promise<string | undefined> {
    return this.#get(host, '/metrics')
  }

  /** The value of a metric without labels. */
  async metric(host: Host, name: string): Promise<number | undefined> {
    const [, value] = new RegExp(`^${name} (\\S+)$`, 'm').exec((await this.metrics(host)) ?? '') ?? []
    return value === undefined ? undefined : Number(value)
  }

  /** Waits until these servers form one tree, and resolves with its root. */
  untilOneTree(hosts: readonly Host[] = this.#site.servers): Promise<Host> {
    const findRoot = async (): Promise<Host | undefined> => {
      const statuses = await Promise.all(hosts.map((host) => this.status(host)))
      const root = statuses.find((status) => status?.role === 'root')
      const isInTree = (status: ServerStatus | undefined): boolean =>
        status === root || (status?.role === 'child' && status.ancestry.at(-1)?.id === root?.id)
      return root !== undefined && statuses.every(isInTree) ? hosts[statuses.indexOf(root)] : undefined
    }
    return eventually(`${hosts.map(({ name }) => name).join(', ')} are one tree`, findRoot, undefined, 100)
  }

  #unitOf(host: Host, name: string): string | undefined {
    const file = join(this.folder, host.name, `jwp-${name}.service`)
    return existsSync(file) ? readFileSync(file, 'utf8') : undefined
  }

  /** Runs the commands of a unit, but without its sandbox and its automatic restart. */
  #startUnit(host: Host, name: 'etcd' | 'clock' | 'server'): Program {
    if (host.programs.get(name)?.isGone === false) throw new Error(`the ${name} on ${host.name} is running`)
    const unit = this.#unitOf(host, name)!.replaceAll('/usr/local/bin/jwp', '"$NODE" "$SCRIPT"')
    const [before, main] = ['ExecStartPre', 'ExecStart'].map(
      (key) => new RegExp(`^${key}=(.*)`, 'm').exec(unit)?.[1],
    )
    const script = `${before === undefined ? '' : `setpriv --pdeathsig=KILL ${before}; `}exec ${main}`
    return host.start(name, ['sh', '-ec', script], {
      NODE: process.execPath,
      SCRIPT: name === 'etcd' ? jwpScript : this.program,
      JWP_RUNTIME_DIR: `/run/jwp-${name}`,
    })
  }

  /** Asks from the server's own host, so that partitions do not matter. */
  #get(host: Host, path: string, port = 3781): Promise<string | undefined> {
    const options = ['--silent', '--fail', '--max-time', '5', '--cacert', caFile]
    const token = ['--oauth2-bearer', this.#site.credentials.httpToken]
    return host
      .run(['curl', ...options, ...token, `https://${host.name}:${port}${path}`])
      .catch(() => undefined)
  }
}
