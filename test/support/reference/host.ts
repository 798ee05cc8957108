/**
 * One machine: namespaces with their own network, host name, /etc/hosts, /etc/jwp, /run and /var/lib. All other files,
 * including the checkout and /tmp, are shared.
 */
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { besideSource } from './paths.js'
import { Program } from './program.js'

export type Environment = Readonly<Record<string, string>>

const path = `${dirname(process.execPath)}:${process.env['PATH']}:/usr/sbin:/sbin`

export class Host {
  readonly name: string
  readonly folder: string
  /** Variables for every program on this host. None is inherited, since proxy settings would not apply here. */
  readonly environment: Record<string, string>
  /** The latest run of each long-running program, by name. */
  readonly programs = new Map<string, Program>()
  readonly #running = new Set<Program>()
  #holder: Program | undefined
  #hasDisk = false
  #isDiskPaused = false

  /** @param root the deployment's folder */
  constructor(name: string, root: string) {
    this.name = name
    this.folder = join(root, name)
    this.environment = { PATH: `${root}/bin:${path}`, HOME: this.folder, XDG_RUNTIME_DIR: '/run' }
    mkdirSync(join(this.folder, 'etc'), { recursive: true })
    mkdirSync(join(this.folder, 'jwp'))
    // An overlay's layers must not change while it is mounted, but the targets of their links may.
    symlinkSync(join(this.folder, 'jwp'), join(this.folder, 'etc/jwp'))
    symlinkSync(join(root, 'hosts'), join(this.folder, 'etc/hosts'))
  }

  get isUp(): boolean {
    return this.#holder?.isGone === false
  }

  /** The process that holds the namespaces. */
  get pid(): number {
    if (!this.isUp) throw new Error(`the host ${this.name} is down`)
    return this.#holder!.pid!
  }

  /** Writes a file into this host's /etc/jwp, and returns its path there. */
  configure(name: string, content: string | Buffer): string {
    writeFileSync(join(this.folder, 'jwp', name), content, { mode: 0o600 })
    return `/etc/jwp/${name}`
  }

  /** Gives the host an empty disk for /var/lib, from its next boot on. */
  async newDisk(): Promise<void> {
    if (this.isUp) throw new Error(`the host ${this.name} is still up`)
    const image = join(this.folder, 'storage.img')
    rmSync(image, { force: true })
    const command = ['mkfs.ext4', '-q', '-O', '^has_journal', image, '3G']
    await new Program('mkfs.ext4', command, { env: this.environment }).output()
    this.#hasDisk = true
  }

  async boot(): Promise<void> {
    const command = ['unshare', '--net', '--mount', '--uts', 'sh', besideSource('host.sh')]
    // Detached, so that it outlives a signal to our process group, and can thaw the disk.
    const options = { env: this.environment, detached: true }
    const holder = new Program(`the host ${this.name}`, [...command, this.name, this.folder], options)
    await holder.untilPrinted('ready')
    this.#holder = holder
    this.#writeEntry()
  }

  /** Starts a long-running program, whose output also goes to NAME.log in the host's folder. */
  start(name: string, command: readonly string[], environment: Environment = {}): Program {
    const program = this.#spawn(name, command, environment).logTo(join(this.folder, `${name}.log`))
    this.programs.set(name, program)
    return program
  }

  /** Runs a command to its end, and resolves with its output. Rejects unless it exits with 0. */
  async run(command: readonly string[], environment: Environment = {}): Promise<string> {
    return this.#spawn(basename(command[0]!), command, environment).output()
  }

  async shell(script: string): Promise<string> {
    return this.run(['sh', '-ec', script])
  }

  pausePrograms(): void {
    for (const program of this.programs.values()) program.pause()
  }

  resumePrograms(): void {
    for (const program of this.programs.values()) program.resume()
  }

  /** Makes the disk complete no write until `resumeDisk`. */
  pauseDisk(): Promise<void> {
    return this.#setDiskPaused(true)
  }

  resumeDisk(): Promise<void> {
    return this.#setDiskPaused(false)
  }

  /** Kills every program, and discards the namespaces with their sockets. The disk keeps all that was written. */
  async halt(): Promise<void> {
    const holder = this.#holder
    this.#holder = undefined
    rmSync(join(this.folder, 'run'), { force: true })
    const programs = [...this.#running]
    for (const program of programs) program.kill()
    // A process that waits for a paused disk dies only when the holder has thawed it.
    holder?.child.stdin!.end()
    await Promise.all([holder?.ended, ...programs.map(({ ended }) => ended)])
    this.#isDiskPaused = false
  }

  async #setDiskPaused(isPaused: boolean): Promise<void> {
    if (!this.#hasDisk) throw new Error(`the host ${this.name} has no disk`)
    if (isPaused === this.#isDiskPaused) return
    // On a plain folder, fsfreeze would freeze the file system that contains it.
    await this.shell(`mountpoint -q /run/storage; fsfreeze ${isPaused ? '-f' : '-u'} /run/storage`)
    this.#isDiskPaused = isPaused
  }

  #enter(): string[] {
    return ['nsenter', `--target=${this.pid}`, '--net', '--mount', '--uts']
  }

  #spawn(name: string, command: readonly string[], environment: Environment): Program {
    const program = new Program(
      `${name} on ${this.name}`,
      ['setpriv', '--pdeathsig=KILL', ...this.#enter(), `--wdns=${this.folder}`, '--', ...command],
      { env: { ...this.environment, ...environment }, detached: true },
    )
    this.#running.add(program)
    void program.ended.then(() => this.#running.delete(program))
    return program
  }

  /** Writes the script with which another shell runs a command on this host. */
  #writeEntry(): void {
    const variables = Object.entries(this.environment).map(([name, value]) => `${name}='${value}'`)
    const enter = `${this.#enter().join(' ')} --wdns="$PWD"`
    const script = `#!/bin/sh\nexport ${variables.join(' ')} no_proxy='*' NO_PROXY='*'\nexec ${enter} -- "$@"\n`
    writeFileSync(join(this.folder, 'run'), script, { mode: 0o700 })
  }
}
