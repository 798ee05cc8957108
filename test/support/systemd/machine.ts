/** A container whose process 1 is systemd, with the units of deploy/systemd, or as a machine that has none yet. */
import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { eventually } from '@jwp/transport'
import type { ExecutionContext } from 'ava'
import type { Host } from '../reference/host.js'
import { inCheckout } from '../reference/paths.js'
import { Program } from '../reference/program.js'

export const units = ['jwp-clock', 'jwp-server'] as const
export type Unit = (typeof units)[number] | 'jwp-etcd'

/** The id of the group `jwp` in the container. */
export const jwpGroup = 64_000

const logged = [...units, 'jwp-etcd'] as const

const env = { PATH: '/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin' }

export class SystemdMachine {
  readonly #folder = mkdtempSync(join(tmpdir(), 'jwp-systemd-'))
  #container: Program | undefined
  #pid = ''

  /** @param host makes this a fresh machine with that host's name and network */
  constructor(
    t: ExecutionContext,
    private readonly host?: Host,
  ) {
    t.teardown(async () => {
      if (!t.passed && this.#container?.isGone === false) {
        const status = this.start('systemctl', 'status', 'jwp-*')
        await status.ended
        t.log(status.printed, ...logged.map((unit) => this.log(unit).slice(-4_000)))
      }
      await this.halt()
      rmSync(this.#folder, { recursive: true })
    })
    for (const target of ['multi-user', 'sysinit', 'basic']) this.write(`units/${target}.target`, '[Unit]\n')
    for (const unit of logged) {
      // The container has no journal.
      this.write(`${unit}.log`, '')
      this.override(unit, 'log', `StandardOutput=append:/run/test/${unit}.log`)
    }
    if (host !== undefined) return
    for (const unit of units)
      cpSync(inCheckout(`deploy/systemd/${unit}.service`), join(this.#folder, `units/${unit}.service`))
    this.write('jwp/clock.yaml', 'data: /var/lib/jwp-clock\n')
    this.write('jwp/server.yaml', 'lp: 3781\nlh: alpha\nclock: alpha:3779\ndata: /var/lib/jwp-server\n')
  }

  /** The path of what the container has as /run/test/NAME. */
  pathOf(name: string): string {
    return join(this.#folder, name)
  }

  /** Writes a file; those in `jwp/` appear in /etc/jwp. @returns its path outside the container */
  write(name: string, content: string | Buffer, mode = 0o644): string {
    const path = this.pathOf(name)
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, content, { mode })
    return path
  }

  /** Adds a drop-in file to a unit. Call it before `boot`. */
  override(unit: Unit, name: string, ...settings: string[]): void {
    this.write(`units/${unit}.service.d/${name}.conf`, ['[Service]', ...settings, ''].join('\n'))
  }

  /** Starts systemd, which runs JWP on the same Node as this test. */
  async boot(): Promise<void> {
    if (process.getuid?.() !== 0) throw new Error('running systemd needs root on Linux')
    const folders = [this.#folder, inCheckout(''), dirname(dirname(process.execPath))]
    const command = ['unshare', '--mount', 'sh', inCheckout('test/support/systemd/boot.sh'), ...folders]
    if (this.host !== undefined) {
      this.write('hosts', readFileSync(join(this.host.folder, 'etc/hosts')))
      command.unshift('nsenter', `--target=${this.host.pid}`, '--net')
      command.push(this.host.name)
    }
    const container = (this.#container = new Program('systemd', command, { env, detached: true }))
    await container.until('has booted', async () => {
      const [parent] = container.lines('container')
      if (parent === undefined) return false
      this.#pid = spawnSync('pgrep', ['-P', parent], { encoding: 'utf8' }).stdout.trim()
      if (this.#pid === '' || readFileSync(`/proc/${this.#pid}/comm`, 'utf8') !== 'systemd\n') return false
      return (await this.start('systemctl', 'is-system-running').ended) === 0
    })
  }

  /** Kills all programs. The machine's files are lost. */
  async halt(): Promise<void> {
    await this.#container?.output()
  }

  /** Starts a program in the container, as root. */
  start(...command: string[]): Program {
    return new Program(command.join(' '), ['nsenter', `--target=${this.#pid}`, '--all', ...command], { env })
  }

  /** Resolves with a command's output. Rejects unless it exits with 0. */
  run(...command: string[]): Promise<string> {
    return this.start(...command).output()
  }

  async property(unit: Unit, name: string): Promise<string> {
    return (await this.run('systemctl', 'show', '--value', `--property=${name}`, unit)).trim()
  }

  log(unit: Unit): string {
    return readFileSync(join(this.#folder, `${unit}.log`), 'utf8')
  }

  async untilLogged(unit: Unit, text: RegExp): Promise<void> {
    await eventually(`${unit} logs ${text}`, () => text.test(this.log(unit)))
  }
}
