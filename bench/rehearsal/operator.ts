/** The rehearsal's operator, who works from a laptop through HAProxy, as the manual describes. */
import { randomBytes } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { caFile, publicName } from '#support/reference/credentials.js'
import type { JwpDeployment } from '#support/reference/deployment.js'
import type { Host } from '#support/reference/host.js'
import { inCheckout } from '#support/reference/paths.js'
import { proxyPorts } from '#support/reference/proxies.js'
import type { Recorder } from '#support/rehearsal/observations.js'
import { aclRules, deviceNames, users } from './population.js'

const jwpFile = inCheckout('packages/cli/bin/jwp.js')
/** The operator API takes bodies of up to 16 KiB. */
const firmwareChunkBytes = 16_000

interface Account {
  readonly username: string
  readonly password: string
}

export class Operator {
  /** A server of the previous release relays no command, so commands then run on a server's host. */
  hasOldServers = false
  #laptop!: Host
  #chores = 0

  constructor(private readonly deployment: JwpDeployment) {}

  get passwordsFile(): string {
    return join(this.deployment.site.folder, 'passwords.json')
  }

  /** Saves the context, and adds the users, their ACLs and the retention policies. */
  async setUp(devices: number): Promise<void> {
    const { site } = this.deployment
    this.#laptop = await site.addClientHost('laptop')
    const token = this.#laptop.configure('operator-token', site.credentials.operatorToken)
    const address = ['-rh', publicName, '-rp', String(proxyPorts.tcp), '--tls-ca', caFile]
    await this.#laptop.run(['jwp', 'context', 'add', 'prod', ...address, '--operator-token-file', token])
    await this.#laptop.run(['jwp', 'context', 'use', 'prod'])
    const names = [...Object.values(users).flat(), ...deviceNames(devices)]
    if (this.hasOldServers) await this.#addSingly(names)
    else {
      const list = this.#laptop.configure('users.txt', names.join('\n'))
      await this.#laptop.shell(`jwp users add --from ${list} --json >'${this.passwordsFile}'`)
    }
    await this.#applyAcl([])
    for (const filter of ['socket.io/#', 'tenant/#'])
      await this.run('retention', 'set', filter, '--age', '5min')
  }

  run(...argv: string[]): Promise<string> {
    const { jwp, site } = this.deployment
    return this.hasOldServers
      ? jwp.operateWith(jwpFile, site.alpha, ...argv)
      : this.#laptop.run(['jwp', ...argv])
  }

  /** The users who are connected to this server. */
  async clientsAt(host: Host): Promise<string[]> {
    const names: string[] = []
    for (let page: string[] | undefined = []; page !== undefined;) {
      const text = await this.run('clients', '--json', '--limit', '1000', ...page)
      // A warning on stderr may precede or follow the result.
      const { clients, next } = JSON.parse(/^\{.*/m.exec(text)![0]) as {
        clients: { username: string; server: string }[]
        next?: string
      }
      for (const { username, server } of clients) if (server.split(':')[0] === host.name) names.push(username)
      page = next === undefined ? undefined : ['--cursor', next]
    }
    return names
  }

  /** Resolves when the server has exited. A strict cluster keeps it during a failover, and advises another try. */
  async drain(host: Host, tries = 3): Promise<void> {
    try {
      if (this.hasOldServers) await this.deployment.jwp.operateWith(jwpFile, host, 'drain', '--exit')
      else await this.run('drain', host.name, '--exit')
    } catch (error) {
      if (tries === 1 || !(error as Error).message.includes('repeat this command')) throw error
      await this.deployment.jwp.untilOneTree()
      return this.drain(host, tries - 1)
    }
    await this.deployment.server(host).ended
  }

  /** Publishes at least this many bytes at one server, on a topic that nobody reads. */
  async publishFirmware(host: Host, bytes: number): Promise<void> {
    const payload = 'x'.repeat(firmwareChunkBytes)
    const body = host.configure('firmware.json', JSON.stringify({ topic: 'firmware/image', payload }))
    const urls = Array<string>(Math.ceil(bytes / payload.length)).fill(`https://${host.name}:3781/messages`)
    const options = ['--silent', '--show-error', '--fail', '--fail-early', '--retry', '5', '--cacert', caFile]
    const token = ['--oauth2-bearer', this.deployment.site.credentials.operatorToken]
    await host.run(['curl', ...options, ...token, '--json', `@${body}`, ...urls])
  }

  /** Bans the tenant and purges its messages, at this server. */
  async evictTenant(host: Host, record: Recorder): Promise<void> {
    const { jwp } = this.deployment
    await jwp.operateWith(jwpFile, host, 'users', 'ban', users.tenant[0])
    record('operator', { saw: 'banned' })
    const beganMs = Date.now()
    await jwp.operateWith(jwpFile, host, 'purge', 'tenant/#', '--yes')
    record('operator', { saw: 'purged', beganMs })
  }

  async readmitTenant(record: Recorder): Promise<void> {
    record('operator', { saw: 'unbanning' })
    await this.run('users', 'unban', users.tenant[0])
  }

  /** Does the next of the routine tasks, in turn. */
  doChore(): Promise<unknown> {
    const round = Math.floor(this.#chores / 3)
    const chores = [
      () => this.#applyAcl(round % 2 === 0 ? ['guest'] : []),
      () => this.run('backup', join(this.deployment.site.folder, `backup-${round}.jwp`)),
      () => this.#renewCertificates(),
    ]
    return chores[this.#chores++ % chores.length]!()
  }

  #applyAcl(guests: readonly string[]): Promise<unknown> {
    const file = join(this.deployment.site.folder, 'acl.yaml')
    writeFileSync(file, stringify({ rules: aclRules(guests) }))
    return this.run('access', 'apply', file)
  }

  async #renewCertificates(): Promise<void> {
    const { credentials, servers } = this.deployment.site
    for (const host of servers) {
      credentials.installCertificate(host, 'server')
      for (const program of [host.programs.get('clock') ?? [], this.deployment.server(host)].flat()) {
        program.printed = ''
        program.child.kill('SIGHUP')
        await program.untilPrinted('reloaded the certificate')
      }
    }
  }

  /** Sets each device's password again, as the upgrade guide advises. That disconnects the devices one by one. */
  async declarePasswordsRandom(devices: number): Promise<void> {
    const names = new Set(deviceNames(devices))
    const accounts = JSON.parse(readFileSync(this.passwordsFile, 'utf8')) as Account[]
    const ofDevices = accounts.filter(({ username }) => names.has(username))
    await this.#changeAccounts(ofDevices, { does: 'passwd', isRandom: true }, ['--rate', '25/s'])
  }

  /** The previous release has no bulk form. */
  async #addSingly(names: readonly string[]): Promise<void> {
    const accounts = names.map((username) => ({ username, password: randomBytes(16).toString('hex') }))
    await this.#changeAccounts(accounts, { does: 'add' }, ['--parallel', '--parallel-max', '4'])
    writeFileSync(this.passwordsFile, JSON.stringify(accounts))
  }

  /** @param pace curl's options for the number of requests at a time */
  async #changeAccounts(
    accounts: readonly Account[],
    change: object,
    pace: readonly string[],
  ): Promise<void> {
    const { alpha, credentials } = this.deployment.site
    const requests = accounts.map(({ username, password: secret }) =>
      [
        `url = "https://alpha:3781/users"\ncacert = "${caFile}"\noauth2-bearer = "${credentials.operatorToken}"\nfail`,
        `data = ${JSON.stringify(JSON.stringify({ ...change, username, secret }))}\n`,
      ].join('\n'),
    )
    const file = alpha.configure('users.curl', requests.join('next\n'))
    await alpha.run(['curl', '--silent', '--show-error', '--fail-early', ...pace, '--config', file])
  }
}
