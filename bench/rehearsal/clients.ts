/** Starts the rehearsal's clients on their hosts, and collects what they see in the folder `observations`. */
import { appendFileSync, mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import type { Host } from '#support/reference/host.js'
import { inCheckout } from '#support/reference/paths.js'
import { Phone } from '#support/reference/phone/phone.js'
import type { Program } from '#support/reference/program.js'
import type { Site } from '#support/reference/site.js'
import { trustingTheCa } from '#support/reference/stock/node-program.js'
import { startNodeRedAs } from '#support/reference/stock/node-red.js'
import type { Observation, Recorder } from '#support/rehearsal/observations.js'
import { chatEveryMs, deviceName, deviceNames, isSleeper, users, usesQosTwo } from './population.js'
import { joinChat, watchConnection } from './programs/chat.js'
import type { ProgramSettings } from './programs/harness.js'

const devicesPerProcess = 1_000
const nodeRedDevices = 20
const readyWithinMs = 900_000

export class Clients {
  readonly #programs: Program[] = []
  readonly #phones: Phone[] = []
  readonly #folder: string

  constructor(
    private readonly site: Site,
    private readonly shared: Omit<ProgramSettings, 'file' | 'names' | 'servers'>,
    out: string,
  ) {
    this.#folder = join(out, 'observations')
    mkdirSync(this.#folder)
  }

  /** For what this process sees itself. */
  readonly record: Recorder = (client, sight) => this.#append([{ atMs: Date.now(), client, ...sight }])

  /** Resolves when all have subscribed. */
  async connect(): Promise<void> {
    const { site } = this
    await this.#start(site.client, 'back-end', [])
    for (const name of users.webServers)
      await this.#start(await site.addClientHost(name), 'web-server', [name])
    await this.#start(site.client, 'web-clients', users.webServers)
    await this.#startNodeRed()
    for (const name of users.pages) await this.#openPage(name)
    const { sleepers = [], others = [] } = Object.groupBy(deviceNames(this.shared.devices), (_, number) =>
      isSleeper(number, this.shared.seed) ? 'sleepers' : 'others',
    )
    // In a reconnect storm, a process with a thousand devices takes seconds for each turn of its event loop. A device that
    // woke there would wait for its own process rather than for the servers.
    for (const names of [others, sleepers])
      while (names.length > 0) await this.#start(site.client, 'devices', names.splice(0, devicesPerProcess))
  }

  async startPublishing(): Promise<void> {
    for (const program of this.#programs) program.write('start')
    for (const { tab } of this.#phones)
      await tab.evaluate(`globalThis.timer = setInterval(send, ${chatEveryMs})`)
  }

  /** Also wakes the devices that sleep. */
  async finishPublishing(): Promise<void> {
    for (const program of this.#programs) program.write('finish')
    for (const { tab } of this.#phones) await tab.evaluate('clearInterval(timer)')
  }

  /** Fetches the pages' observations. @throws Error if a client program has exited */
  async collect(): Promise<void> {
    for (const { tab } of this.#phones)
      this.#append((await tab.evaluate('observations.splice(0)')) as Observation[])
    const gone = this.#programs.find(({ isGone }) => isGone)
    if (gone !== undefined) throw new Error(`${gone.name} has exited: ${gone.printed.slice(-2_000)}`)
  }

  /** Reads at every server what it stores of the tenant's messages, and perhaps also the final state. */
  async readStores(...also: 'devices'[]): Promise<void> {
    await this.site.client.run(this.#commandOf('store-reader', also), trustingTheCa)
  }

  /** Call before the servers stop, or the clients would record that too. */
  async close(): Promise<void> {
    await Promise.all(this.#programs.map((program) => program.crash()))
    await this.site.client.programs.get('node-red')?.crash()
    await Promise.all(this.#phones.map((phone) => phone.close()))
  }

  async #start(host: Host, program: string, names: readonly string[]): Promise<void> {
    const name = `${program}-${this.#programs.length}`
    const started = host.start(name, this.#commandOf(program, names, name), trustingTheCa)
    this.#programs.push(started)
    await started.untilPrinted('ready', readyWithinMs)
  }

  #commandOf(program: string, names: readonly string[], file = program): string[] {
    const servers = this.site.servers.map(({ name }) => name)
    const settings: ProgramSettings = {
      ...this.shared,
      names,
      servers,
      file: join(this.#folder, `${file}.jsonl`),
    }
    return [
      process.execPath,
      fileURLToPath(new URL(`programs/${program}.js`, import.meta.url)),
      JSON.stringify(settings),
    ]
  }

  /** Node-RED reads a few devices that publish at QoS 2. Its log is all that it tells. */
  async #startNodeRed(): Promise<void> {
    const [user] = users.nodeRed
    const numbers = Array.from({ length: this.shared.devices }, (_, k) => k).filter(usesQosTwo)
    const devices = numbers.slice(0, nodeRedDevices).map(deviceName)
    const session = { clientid: user, cleansession: false, sessionExpiry: '86400' }
    const login = { user, password: this.#passwordOf(user) }
    const nodeRed = await startNodeRedAs(
      this.site,
      login,
      devices.map((name) => `dev/${name}/state`),
      session,
      // Its log does not tell a retained message from a repeated one.
      { rh: 2 },
    )
    this.record(user, { saw: 'connected', isMqtt: true })
    this.record(user, {
      saw: 'subscribed',
      streams: devices.map((name) => `state/${name}`),
      audience: 'states',
      isUninformed: true,
    })
    createInterface(nodeRed.child.stdout!).on('line', (line) => {
      const [, stream, n] = /\[debug:\S+\] (\S+) (\d+)$/.exec(line) ?? []
      if (stream !== undefined) this.record(user, { saw: 'received', stream, n: Number(n) })
      else if (line.includes('Connected to broker')) this.record(user, { saw: 'connected', isMqtt: true })
      // The second wording is that for a DISCONNECT packet from the server.
      else if (/Disconnected from broker|disconnected client: /.test(line))
        this.record(user, { saw: 'disconnected' })
    })
  }

  async #openPage(name: string): Promise<void> {
    // The page brings its library, as a bundled application does. The tests' builds of earlier releases serve none.
    const library = JSON.stringify(readFileSync(inCheckout('packages/client/dist/client.js'), 'utf8'))
    const pageScript = `
      globalThis.observations = []
      const note = (client, sight) => observations.push({ atMs: Date.now(), client, ...sight })
      const { connect } = await import(URL.createObjectURL(new Blob([${library}], { type: 'text/javascript' })))
      const connection = await connect({ username: '${name}', secret: '${this.#passwordOf(name)}', discover: false })
      ;(${watchConnection.toString()})(connection, '${name}', note, 'nginx')
      globalThis.send = await (${joinChat.toString()})(connection, '${name}', note)`
    const phone = await Phone.open({ site: this.site, pageScript }, name)
    this.#phones.push(phone)
    await this.site.network.slowDown(phone.host)
  }

  #passwordOf(name: string): string {
    const accounts = JSON.parse(readFileSync(this.shared.passwordsFile, 'utf8')) as Record<string, string>[]
    return accounts.find(({ username }) => username === name)!['password']!
  }

  #append(observations: readonly Observation[]): void {
    appendFileSync(
      join(this.#folder, 'others.jsonl'),
      observations.map((each) => `${JSON.stringify(each)}\n`).join(''),
    )
  }
}
