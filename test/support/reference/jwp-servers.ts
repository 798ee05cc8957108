/** The clock and the three servers, set up as the deployment guide and the checklist say. */
import { readFileSync } from 'node:fs'
import type { ServerStatus } from '@jwp/protocol'
import { eventually } from '@jwp/transport'
import { parse, stringify } from 'yaml'
import { caFile, publicName, topicsOfUser, users } from './credentials.js'
import type { Host } from './host.js'
import { inCheckout } from './paths.js'
import type { Program } from './program.js'
import { proxyAddresses, type Site } from './site.js'

/** Keys and values of a configuration file. */
export type Settings = Readonly<Record<string, unknown>>

const tls = {
  'tls-cert': '/etc/jwp/server.crt',
  'tls-key': '/etc/jwp/server.key',
  'tls-ca': caFile,
}
const tlsFlags = Object.entries(tls).flatMap(([flag, file]) => [`--${flag}`, file])

const lockedDown = { ...tls, anonymous: 'deny', registration: 'closed', access: 'closed' }

const behindProxies = {
  balance: false,
  'allow-host': publicName,
  'trusted-address': proxyAddresses.nginx,
  'proxy-protocol-from': proxyAddresses.haproxy,
}

/** About 3,000 short messages fill the log. */
const smallLimits = { 'retention-age': '30s', 'retention-bytes': '1MiB', 'history-bytes': '256MiB' }

const shipped = (file: string) =>
  parse(readFileSync(inCheckout(`deploy/systemd/${file}`), 'utf8')) as Settings

export class JwpServers {
  /** The `jwp` script for the next start of a server. Change it to run another release. */
  program = inCheckout('packages/cli/bin/jwp.js')
  readonly #site: Site

  /** @param settings additions to every server.yaml */
  constructor(site: Site, settings: Settings) {
    this.#site = site
    for (const host of site.servers) {
      site.credentials.installCertificate(host, 'server')
      const own = { lh: host.name, ...lockedDown, ...behindProxies, ...smallLimits, ...settings }
      host.configure('server.yaml', stringify({ ...shipped('server.yaml'), ...own }))
      host.environment['JWP_OPERATOR_TOKEN'] = site.credentials.operatorToken
    }
    this.#clockHost.configure('clock.yaml', stringify({ ...shipped('clock.yaml'), ...tls }))
  }

  /** Founds the cluster, and adds the users and their ACLs. */
  async install(): Promise<void> {
    await this.startClock()
    await Promise.all(this.#site.servers.map((host) => this.start(host)))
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

  /** Starts what systemd would start when this host boots. */
  async startUnits(host: Host): Promise<void> {
    if (host === this.#clockHost) await this.startClock()
    await this.start(host)
  }

  async startClock(): Promise<void> {
    const host = this.#clockHost
    const clock = this.#startUnit(host, 'clock')
    await clock.until('is healthy', async () => (await this.#get(host, '/healthz', 3779)) !== undefined)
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

  get #clockHost(): Host {
    return this.#site.alpha
  }

  /** Runs the command of a unit in deploy/systemd, but without its sandbox and its automatic restart. */
  #startUnit(host: Host, name: 'clock' | 'server'): Program {
    if (host.programs.get(name)?.isGone === false) throw new Error(`the ${name} on ${host.name} is running`)
    const { serverSecret, httpToken } = this.#site.credentials
    return host.start(name, [process.execPath, this.program, name, '--config', `/etc/jwp/${name}.yaml`], {
      JWP_SECRET: serverSecret,
      JWP_HTTP_TOKEN: httpToken,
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
