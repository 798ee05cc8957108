/** Machines with systemd, sshd and the packages, and an operator who follows the deployment guide on a client host. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import type { Host } from '../reference/host.js'
import { Site } from '../reference/site.js'
import { guideSteps } from '../deployment-guide.js'
import type { Step } from '../walkthrough.js'
import { SystemdMachine } from './machine.js'

const sshd = `[Service]
Type=notify
RuntimeDirectory=sshd
ExecStart=/usr/sbin/sshd -D -f /dev/null -h /run/test/key -o UsePAM=no -o SetEnv=PATH=/usr/local/bin:/usr/bin:/bin
`

export class DebianHosts {
  readonly site = new Site()
  readonly #machines = new Map<Host, SystemdMachine>()
  /** The operator's key, and also every host's. */
  readonly #key = join(this.site.folder, 'key')

  constructor(private readonly t: ExecutionContext) {
    t.teardown(() => this.site.stop())
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', this.#key])
    const knownHosts = join(this.site.folder, 'known-hosts')
    writeFileSync(knownHosts, `* ${readFileSync(`${this.#key}.pub`, 'utf8')}`)
    const folder = join(this.site.client.folder, 'etc/ssh')
    mkdirSync(folder)
    const settings = [
      'User admin',
      `IdentityFile ${this.#key}`,
      `UserKnownHostsFile ${knownHosts}`,
      'UpdateHostKeys no',
    ]
    writeFileSync(join(folder, 'ssh_config'), `${settings.join('\n')}\n`)
  }

  async start(hosts = this.site.servers): Promise<void> {
    await this.site.start()
    await Promise.all(hosts.map((host) => this.install(host)))
  }

  machine(host: Host): SystemdMachine {
    return this.#machines.get(host)!
  }

  /** Gives a host a fresh operating system. Whatever ran there loses power and its disk. */
  async install(host: Host): Promise<SystemdMachine> {
    if (this.#machines.has(host)) {
      await this.site.powerOff(host)
      await this.machine(host).halt()
      await this.site.boot(host)
    }
    const machine = new SystemdMachine(this.t, host)
    this.#machines.set(host, machine)
    machine.write('key', readFileSync(this.#key), 0o600)
    machine.write('key.pub', readFileSync(`${this.#key}.pub`))
    machine.write('units/sshd.service', sshd)
    await machine.boot()
    const setUp = `
      useradd --home-dir /var/admin --create-home --password '*' --no-log-init admin
      install -D -m 644 /run/test/key.pub /var/admin/.ssh/authorized_keys
      echo 'admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin
      systemctl start sshd`
    await machine.run('sh', '-ec', setUp)
    return machine
  }

  /** Runs a command line on the operator's machine. */
  operate(line: string): Promise<string> {
    return this.site.client.shell(line)
  }

  /** Runs the commands below a heading of the guide. */
  async follow(heading: string): Promise<void> {
    for (const step of guideSteps(heading)) await this.run(step)
  }

  async run({ command, expected }: Step): Promise<void> {
    const printed = await this.operate(command)
    this.t.notRegex(printed, /warning|error/i, command)
    for (const text of expected) this.t.true(printed.includes(text), `${command}\n${printed}`)
  }
}
