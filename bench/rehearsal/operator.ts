/** The rehearsal's operator, who works from a laptop through HAProxy, as the manual describes. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { newestLevel } from '@jwp/protocol'
import { stringify } from 'yaml'
import { caFile, publicName } from '#support/reference/credentials.js'
import type { JwpDeployment } from '#support/reference/deployment.js'
import type { Host } from '#support/reference/host.js'
import { inCheckout } from '#support/reference/paths.js'
import { proxyPorts } from '#support/reference/proxies.js'
import type { Recorder } from '#support/rehearsal/observations.js'
import { aclRules, deviceNames, keptStream, users } from './population.js'

const jwpFile = inCheckout('packages/cli/bin/jwp.js')
/** The operator API takes bodies of up to 16 KiB. */
const firmwareChunkBytes = 16_000

export class Operator {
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
    const list = this.#laptop.configure('users.txt', names.join('\n'))
    await this.#laptop.shell(`jwp users add --from ${list} --json >'${this.passwordsFile}'`)
    await this.#applyAcl([])
    for (const filter of ['socket.io/#', 'tenant/#'])
      await this.run('retention', 'set', filter, '--age', '5min')
    await this.run('retention', 'set', keptStream, '--age', '2d')
  }

  run(...argv: string[]): Promise<string> {
    return this.#laptop.run(['jwp', ...argv])
  }

  /** Raises the feature level, if the new release has a higher one. */
  async raiseLevel(): Promise<void> {
    await this.run('level', String(newestLevel))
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
      await this.run('drain', host.name, '--exit')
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
}
