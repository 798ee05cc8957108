/** Runs one rehearsal: the deployment, its clients, the faults and the operator's work. */
import { copyFileSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { cpus } from 'node:os'
import { join } from 'node:path'
import { MachineWatch } from '@jwp/cli/dist/actions/chaos/fleet/machine-watch.js'
import { JwpDeployment } from '#support/reference/deployment.js'
import type { Host } from '#support/reference/host.js'
import { buildOf, lastRelease } from '#support/releases.js'
import type { InjectedFault } from '#support/rehearsal/observations.js'
import { pause } from '../processes.js'
import { Clients } from './clients.js'
import { faults, restartHaproxyTowards, type Fault, type Strike } from './faults.js'
import { Operator } from './operator.js'
import { busyDevices } from './population.js'
import { auditFolder, runFile, type RehearsalOptions, type RunRecord } from './record.js'
import { spareFrom, trendFromMinutes, Sampler, type Sample } from './samples.js'
import { takeScreenshots } from './screenshots.js'
import { drawFaults, type PlannedFault } from './schedule.js'
import { steer } from './steering.js'

const retentionMs = 30_000
/** The log has room for the fleet's reconnections and its traffic during a `long-partition`. */
const logBytesOf = ({ devices, rate }: RehearsalOptions): number =>
  1_048_576 + 5_000 * devices + 200_000 * (rate + 2 * busyDevices)
const faultEveryMs = 60_000
/** The least time between one fault's end and the next one's start. */
const restMs = 20_000
/** The operator bans and purges half way through a fault of one host that lasts this long, and otherwise after it. */
const evictsDuringMs = 10_000
const sampleEveryMs = 15_000
/** How long the clients have to get all their messages after the last one was sent. */
const settleWithinMs = 180_000
/** These violations can disappear when outstanding messages arrive. */
const passingKinds: readonly string[] = ['lost', 'stranded', 'wrong last view', 'missing will', 'wrong room']

export class Rehearsal {
  readonly #deployment: JwpDeployment
  readonly #operator: Operator
  readonly #clients: Clients
  readonly #faults: InjectedFault[] = []
  readonly #samples: Sample[] = []
  readonly #busyCores: number[] = []
  #machine: MachineWatch | undefined
  #startMs = 0
  #sparesSurvivor = false

  constructor(
    private readonly options: RehearsalOptions,
    private readonly out: string,
  ) {
    const { devices, rate, seed, isStrict } = options
    this.#deployment = new JwpDeployment({
      'retention-age': `${retentionMs}ms`,
      'retention-bytes': logBytesOf(options),
      ...(!isStrict && { strict: false }),
    })
    this.#operator = new Operator(this.#deployment)
    this.#clients = new Clients(
      this.#deployment.site,
      { passwordsFile: this.#operator.passwordsFile, devices, rate, seed, isStrict },
      out,
    )
  }

  async run(): Promise<void> {
    const { site, jwp } = this.#deployment
    const current = this.options.program ?? jwp.program
    try {
      jwp.program = this.options.upgrades ? (await buildOf(lastRelease)).jwp : current
      await this.#deployment.start()
      await this.#operator.setUp(this.options.devices)
      await this.#clients.connect()
      this.#machine = new MachineWatch(() =>
        site.servers.map((host) => [host.name, host.programs.get('server')?.pid]),
      )
      await this.#clients.startPublishing()
      this.#startMs = Date.now()
      this.#say('all clients have subscribed')
      jwp.program = current
      await Promise.all([this.#sample(), this.#disturb()])
      // The audit blocks this process, which would look like a wait for a core.
      this.#machine.close()
      await this.#settle()
    } finally {
      this.#machine?.close()
      this.#save()
      this.#keepLogs()
      await this.#clients.close()
      await site.stop()
    }
  }

  get #endMs(): number {
    return this.#startMs + 60_000 * this.options.minutes
  }

  /** The part of the run that has passed, from 0 to 1. */
  get #progress(): number {
    return (Date.now() - this.#startMs) / (this.#endMs - this.#startMs)
  }

  /** After the first third of a long run, this server's process keeps running, so that a leak would show. */
  get #survivor(): Host {
    return this.#deployment.site.servers[this.options.seed % 3]!
  }

  /** Waits no longer than until the end of the run. */
  #pause(ms: number): Promise<void> {
    return pause(Math.max(0, Math.min(ms, this.#endMs - Date.now())))
  }

  async #disturb(): Promise<void> {
    await pause(restMs)
    if (this.options.upgrades) await this.#upgrade()
    if (this.options.screenshots !== undefined) await this.#takeScreenshots(this.options.screenshots)
    for (const planned of drawFaults(this.options.seed, this.options.kinds)) {
      if (Date.now() + restMs >= this.#endMs) return
      if (this.options.minutes >= trendFromMinutes && this.#progress > spareFrom && !this.#sparesSurvivor)
        await this.#fillSurvivor()
      // An overflow raises the peak size of the heap and the data folder, which the second half would take for a leak.
      if (planned.kind === 'overflowing-partition' && this.#progress > 0.5 && this.options.kinds.length > 1)
        continue
      const nextMs = Date.now() + faultEveryMs
      if (Date.now() + planned.forMs + restMs < this.#endMs) await this.#injectAndEvict(planned)
      else if (this.options.kinds.length > 1) continue
      else return
      await pause(restMs / 2)
      await this.#operate(() => this.#clients.readStores())
      await this.#operate(() => this.#operator.readmitTenant(this.#clients.record))
      await this.#operate(() => this.#operator.doChore())
      await this.#pause(Math.max(restMs / 2, nextMs - Date.now()))
    }
  }

  /** A process keeps the memory of its largest share of the clients. A later, larger share would look like a leak. */
  async #fillSurvivor(): Promise<void> {
    this.#sparesSurvivor = true
    await this.#inject(
      { kind: 'restart-haproxy', forMs: 1_000, target: 0, cutsClients: false },
      `restart-haproxy towards ${this.#survivor.name}`,
      restartHaproxyTowards(this.#survivor),
    )
    await pause(faultEveryMs)
    await steer(this.#deployment, this.#deployment.site.servers)
  }

  async #takeScreenshots(folder: string): Promise<void> {
    await pause(faultEveryMs)
    await takeScreenshots(folder, this.#deployment.site.client, this.#operator, () =>
      this.#inject({ kind: 'kill', forMs: 15_000, target: 'root', cutsClients: false }),
    )
    await pause(restMs)
  }

  /** The steps of the upgrade guide. */
  async #upgrade(): Promise<void> {
    const { site, jwp } = this.#deployment
    const root = await jwp.untilOneTree()
    for (const host of [...site.servers.filter((other) => other !== root), root]) {
      await this.#inject(
        { kind: 'drain', forMs: 0, target: site.servers.indexOf(host), cutsClients: false },
        'upgrade',
      )
      await pause(restMs)
    }
    for (const host of jwp.clockHosts)
      await this.#inject(
        { kind: 'restart-clock', forMs: 0, target: site.servers.indexOf(host), cutsClients: false },
        `upgrade the clock on ${host.name}`,
      )
    await this.#operate(() => this.#operator.raiseLevel())
    await pause(restMs)
  }

  async #injectAndEvict(planned: PlannedFault): Promise<void> {
    const fault = faults[planned.kind]
    const { site, jwp } = this.#deployment
    const evict = (host: Host): Promise<void> =>
      this.#operate(() => this.#operator.evictTenant(host, this.#clients.record))
    if (fault.strikes === undefined && planned.forMs >= evictsDuringMs) {
      const meanwhile = async ({ host }: Strike): Promise<void> => {
        await pause(planned.forMs / 2)
        await evict(site.servers.find((other) => other !== host)!)
      }
      const inject = (strike: Strike): Promise<unknown> =>
        Promise.all([fault.inject(strike), meanwhile(strike)])
      return this.#inject(planned, planned.kind, { ...fault, inject })
    }
    await this.#inject(planned)
    await evict(await jwp.untilOneTree())
  }

  async #inject(
    planned: PlannedFault,
    name: string = planned.kind,
    fault: Fault = faults[planned.kind],
  ): Promise<void> {
    const deployment = this.#deployment
    const operator = this.#operator
    const { servers } = deployment.site
    const { kind, target, forMs, cutsClients } = planned
    const root = await deployment.jwp.untilOneTree()
    let host = target === 'root' ? root : servers[target]!
    const isSpared = fault.restarts === true && this.#sparesSurvivor
    if (isSpared && host === this.#survivor) host = servers[(servers.indexOf(host) + 1) % servers.length]!
    const listed = fault.strikes === undefined ? await this.#operate(() => operator.clientsAt(host)) : []
    const isCutOff = kind.endsWith('partition') && cutsClients
    const reach = {
      strikes: fault.strikes ?? host.name,
      isSilent: fault.isSilent ?? isCutOff,
      clients: listed ?? [],
    }
    const title = [
      name,
      ...(fault.strikes === undefined ? [host === root ? `${host.name} (the root)` : host.name] : []),
      ...(isCutOff ? ['and its clients'] : []),
      ...(forMs > 0 ? [`for ${(forMs / 1_000).toFixed(1)} s`] : []),
    ].join(' ')
    this.#say(title)
    const fromMs = Date.now()
    const repair: { repairMs?: number } = {}
    try {
      const { isStrict } = this.options
      await fault.inject({
        deployment,
        operator,
        host,
        forMs,
        cutsClients,
        isStrict,
        logBytes: logBytesOf(this.options),
        onRepair: () => {
          if (forMs > 0) repair.repairMs = Date.now()
        },
      })
    } finally {
      this.#faults.push({ kind, title, fromMs, toMs: Date.now(), ...repair, ...reach })
      this.#save()
    }
  }

  /** A command that fails is a finding. */
  #operate<Result>(command: () => Promise<Result>): Promise<Result | undefined> {
    return command().catch(
      (error: Error) => void this.#clients.record('operator', { saw: 'failure', info: error.message }),
    )
  }

  async #sample(): Promise<void> {
    const sampler = new Sampler(this.#deployment)
    for (let before = processorTime(); Date.now() < this.#endMs;) {
      await this.#pause(sampleEveryMs)
      const minute = (Date.now() - this.#startMs) / 60_000
      const now = processorTime()
      this.#busyCores.push((cpus().length * (now.busy - before.busy)) / (now.all - before.all))
      before = now
      const samples = await Promise.all(
        this.#deployment.site.servers.map((host) => sampler.sample(host, minute)),
      )
      this.#samples.push(...samples.filter((sample) => sample !== undefined))
      await this.#clients.collect()
    }
  }

  /** Waits until no message is outstanding, and then reads the retained values. */
  async #settle(): Promise<void> {
    await this.#clients.finishPublishing()
    this.#say('publishing has ended')
    this.#save()
    for (
      const untilMs = Date.now() + Math.min(settleWithinMs, this.#endMs - this.#startMs);
      Date.now() < untilMs;
    ) {
      await pause(10_000)
      await this.#clients.collect()
      const { violations } = await auditFolder(this.out)
      if (!violations.some(({ kind }) => passingKinds.includes(kind))) break
    }
    await this.#clients.readStores('devices')
  }

  #save(): void {
    const record: RunRecord = {
      ...this.options,
      retentionMs,
      startMs: this.#startMs,
      survivor: this.#survivor.name,
      faults: this.#faults,
      samples: this.#samples,
      busyCores: this.#busyCores,
      cores: cpus().length,
      standstills: this.#machine?.during({ fromMs: 0, toMs: Infinity }) ?? [],
    }
    writeFileSync(runFile(this.out), JSON.stringify(record))
  }

  #keepLogs(): void {
    mkdirSync(join(this.out, 'logs'))
    for (const { name, folder } of this.#deployment.site.hosts.values())
      for (const file of readdirSync(folder))
        if (file.endsWith('.log')) copyFileSync(join(folder, file), join(this.out, 'logs', `${name}-${file}`))
  }

  #say(text: string): void {
    process.stderr.write(`${new Date().toISOString().slice(11, 19)} ${text}\n`)
  }
}

/** The time that all cores have spent since the machine's start, in milliseconds. */
function processorTime(): { busy: number; all: number } {
  const times = cpus().map(({ times }) => times)
  const busy = times.reduce((sum, { user, nice, sys, irq }) => sum + user + nice + sys + irq, 0)
  return { busy, all: times.reduce((sum, { idle }) => sum + idle, busy) }
}
