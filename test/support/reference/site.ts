/** The machines of a deployment and their network, without any broker. */
import { mkdirSync, mkdtempSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Credentials, publicName } from './credentials.js'
import { Host } from './host.js'
import { Network } from './network.js'
import { inCheckout } from './paths.js'
import { Program } from './program.js'

/** The addresses in deploy/proxy and the deployment guide. */
export const proxyAddresses = { nginx: '10.0.0.5', haproxy: '10.0.0.6' }

export class Site {
  readonly folder = mkdtempSync(join(tmpdir(), 'jwp-reference-'))
  readonly credentials = new Credentials()
  readonly network = new Network(this.folder)
  readonly hosts = new Map<string, Host>()
  readonly alpha = this.#add('alpha', ['10.0.0.11'])
  readonly beta = this.#add('beta', ['10.0.0.12'])
  readonly gamma = this.#add('gamma', ['10.0.0.13'])
  readonly servers: readonly Host[] = [this.alpha, this.beta, this.gamma]
  readonly proxy = this.#add('proxy', Object.values(proxyAddresses), [publicName])
  readonly client = this.#addClient('client')
  /** Deletes the files when its input closes, which also happens if this process is killed. */
  readonly #cleaner = new Program(
    'the cleaner',
    ['sh', '-c', 'read -r _; rm -rf "$@"', 'sh', this.folder, this.credentials.authority.folder],
    { detached: true },
  )

  async start(): Promise<void> {
    if (process.getuid?.() !== 0) throw new Error('the reference deployment needs root on Linux')
    mkdirSync(join(this.folder, 'bin'))
    symlinkSync(inCheckout('packages/cli/bin/jwp.js'), join(this.folder, 'bin/jwp'))
    await this.network.start()
    for (const host of this.servers) await host.newDisk()
    for (const host of this.hosts.values()) await this.boot(host)
  }

  host(name: string): Host {
    const host = this.hosts.get(name)
    if (host === undefined)
      throw new Error(`there is no host "${name}", only ${[...this.hosts.keys()].join(', ')}`)
    return host
  }

  /** Boots a further client host, for clients whose link has faults of its own. */
  async addClientHost(name: string): Promise<Host> {
    const host = this.#addClient(name)
    await this.boot(host)
    return host
  }

  async boot(host: Host): Promise<void> {
    await host.boot()
    await this.network.plug(host)
  }

  /** Stops a host at once. Its peers get no FIN or RST until it has booted again. */
  async powerOff(host: Host): Promise<void> {
    await this.network.unplug(host)
    await host.halt()
  }

  /** Freezes a host, as a hypervisor does: not even its kernel answers. */
  async suspend(host: Host): Promise<void> {
    await this.network.mute(host)
    host.pausePrograms()
  }

  async resume(host: Host): Promise<void> {
    await this.network.unmute(host)
    host.resumePrograms()
  }

  /** The end of every program's output. */
  logs(): string {
    const programs = [...this.hosts.values()].flatMap((host) => [...host.programs.values()])
    return programs.map(({ name, printed }) => `--- ${name}\n${printed.slice(-2_500)}`).join('\n')
  }

  async stop(): Promise<void> {
    await Promise.all([this.network.router, ...this.hosts.values()].map((host) => host.halt()))
    await this.#cleaner.output()
  }

  #add(name: string, addresses: readonly string[], aliases?: readonly string[]): Host {
    const host = new Host(name, this.folder)
    this.hosts.set(name, host)
    this.network.register(host, addresses, aliases)
    this.credentials.installAuthority(host)
    return host
  }

  #addClient(name: string): Host {
    return this.#add(name, [`10.0.0.${100 + this.hosts.size}`])
  }
}
