/** Runs a transcript's script in a small simulated cluster, and returns the resulting transcript. */
import { Random, type ServerCommand } from '@jwp/protocol'
import { nodePlatform } from '@jwp/simulator'
import { Judge, whyNotConverged, World, type Fault, type WorldPlan } from '@jwp/simulator/world'
import { Dialler } from '#dist/world/processes/dialler.js'
import { LineSocket } from '#dist/world/processes/line-socket.js'
import type { ServerProcess } from '#dist/world/processes/server-process.js'
import { listOf, parseTree, type Command } from './transcript-script.js'
import { shortName, TranscriptRecorder, topics, type Topic } from './transcript-recorder.js'

export interface ScriptResult {
  readonly text: string
  /** Violated guarantees, and any failure to converge. Must be empty, whatever the transcript says. */
  readonly wrong: readonly string[]
}

/** Every link takes 10 ms, so that transcripts do not depend on small differences in latency. */
const quietPlan: WorldPlan = {
  seed: 1,
  servers: [],
  clients: [],
  faults: [],
  network: { latencyMs: [10, 10], jitter: 0 },
  maxChildren: 8,
  codec: true,
  harmMs: Infinity,
  healWithinMs: Infinity,
}
const settleMs = 1_500

function planFor(commands: readonly Command[]): WorldPlan {
  const seed = Number(commands.find(({ verb }) => verb === 'seed')?.rest ?? quietPlan.seed)
  const clockHosts = commands.find(({ verb }) => verb === 'strict')?.rest
  return {
    ...quietPlan,
    ...(clockHosts !== undefined && {
      minInSync: 2,
      clockReplicas: { hosts: listOf(clockHosts), leader: listOf(clockHosts)[0]!, electionMs: 2_000 },
    }),
    // `backlogMs` also caps the expiry of MQTT sessions, and is 0 by default in the simulator.
    ...(commands.some(({ verb }) => verb === 'mqtt') && { limits: { backlogMs: 3_600_000 } }),
    ...(commands.some(({ verb }) => verb === 'watch') && {
      isWatched: true,
      timing: { lostForMs: 3_600_000 },
    }),
    seed,
    faults: [],
  }
}

export function runScript(commands: readonly Command[]): ScriptResult {
  const shown = commands
    .filter(({ verb }) => verb === 'show')
    .flatMap(({ rest }) => listOf(rest).map(asTopic))
  const recorder = new TranscriptRecorder(new Set(shown))
  const judge = new Judge()
  const world = new World(planFor(commands), nodePlatform, [...judge.observers, recorder])
  judge.watch(world)
  const runner = new ScriptRunner(world, recorder)
  for (const command of commands) {
    if (!recorder.isRecording && !setupVerbs.has(command.verb)) {
      world.advance(settleMs)
      recorder.isRecording = true
    }
    if (recorder.isRecording && command.verb !== 'advance')
      recorder.lines.push(`---- ${command.verb} ${command.rest}`.trimEnd())
    runner.play(command)
  }
  judge.judgeEnd()
  const notConverged = whyNotConverged(world)
  const told = [...recorder.lines, `==== ${drawTree(world.alive())}`]
  return {
    text: `${told.join('\n')}\n`,
    wrong: [
      ...judge.violations.map(({ promise, what }) => `${promise}: ${what}`),
      ...(notConverged === undefined ? [] : [notConverged]),
    ],
  }
}

const setupVerbs = new Set(['tree', 'client', 'mqtt', 'worker', 'member', 'watch', 'show', 'seed', 'strict'])

class ScriptRunner {
  readonly #world: World
  readonly #recorder: TranscriptRecorder
  #heal: (() => void) | undefined
  #drain: (() => void) | undefined

  constructor(world: World, recorder: TranscriptRecorder) {
    this.#world = world
    this.#recorder = recorder
  }

  play({ verb, rest }: Command): void {
    const world = this.#world
    const [first = '', , third = ''] = rest.split(' ')
    switch (verb) {
      case 'tree':
        for (const { name, parent } of parseTree(rest)) {
          this.#start(name, parent)
          world.advance(parent === undefined ? 10 : 200)
        }
        return
      case 'start':
        return this.#start(first, third === '' ? undefined : third)
      case 'restart':
        if (first === 'clock') world.clock.start()
        else world.startServer(first, third === undefined || third === '' ? {} : { remote: third })
        return
      case 'client':
        return this.#startClient(first, third, rest)
      case 'mqtt':
        return this.#startMqttClient(first, third, / for (.*)/.exec(rest)?.[1])
      case 'worker':
        return this.#startWorker(first, third, / for (.*)/.exec(rest)![1]!)
      case 'member': {
        const servers = [third, ...world.alive().map(({ host }) => host)]
        const plan = {
          name: first,
          servers,
          startAtMs: 0,
          rooms: ['lobby'],
          graceMs: 3_000,
          actsWithinMs: 1e9,
        }
        const afterMs = Number(/ dies after (\d+)ms/.exec(rest)?.[1] ?? 1e9)
        return world.startOccupant({ ...plan, end: { afterMs, how: 'crash' } })
      }
      case 'publish':
        return world.mqttClients
          .find(({ plan }) => plan.name === first)!
          .publish(rest.split(' ')[1]!, 2, /"(.*)"/.exec(rest)![1])
      case 'join':
      case 'unjoin':
        return this.#client(first).choose(verb === 'join' ? 'subscribe' : 'unsubscribe', rest.split(' ')[1]!)
      case 'twin': {
        const [, , of = '', , at = ''] = rest.split(' ')
        const others = this.#world.alive().map((server) => server.host)
        return world.startTwin(first, of, [at, ...others.filter((other) => other !== at)])
      }
      case 'say':
        return this.#client(first).publish(rest.slice(rest.indexOf('"') + 1, rest.lastIndexOf('"')))
      case 'register':
        return this.#ask(third, first, 'REGISTER', 'right')
      case 'add': {
        const accounts = listOf(first).map((username) => {
          return { username, secret: 'right', randomSalt: nodePlatform.sha256Hex(username).slice(0, 32) }
        })
        return this.#server(third).receive({ type: 'add-accounts', request: 0, accounts, by: 'operator' })
      }
      case 'login':
        return this.#ask(third, first, 'LOGIN', /"(.*)"/.exec(rest)?.[1] ?? '')
      case 'watch':
        // Wait for the ACL rule for `$sys/clients`, which the simulation adds after one second.
        return world.advance(1_200)
      case 'purge': {
        const change = { does: 'purge', filter: first, by: 'operator' } as const
        return this.#server(third).receive({ type: 'change-retention', request: 0, change })
      }
      case 'history':
        return this.#readHistory(first, third)
      case 'stall':
        this.#drain = world.stall(first)
        return
      case 'unstall':
        return this.#drain?.()
      case 'drain':
        world.drain(this.#server(first))
        return
      case 'undrain':
        return this.#server(first).receive({ type: 'drain', request: 0, isOn: false })
      case 'crash':
        for (const name of listOf(rest)) {
          if (name === 'clock') this.#recorder.say('clock', 'crashed')
          if (name === 'clock') world.clock.crash()
          else world.crash(this.#server(name))
        }
        return
      case 'foreign':
        world.startForeign(first, { era: 'newer', knockEveryMs: 4_000 })
        return
      case 'leave':
        return world.leave(this.#server(first))
      case 'part':
        return this.#part(listOf(rest))
      case 'heal':
        return this.#heal?.()
      case 'advance':
        return world.advance(Number.parseInt(rest, 10))
      case 'show':
      case 'seed':
      case 'strict':
        return
      default:
        throw new Error(`no such command: ${verb}`)
    }
  }

  #start(name: string, parent: string | undefined): void {
    const disk = this.#world.plan.minInSync !== undefined
    this.#world.addServer({ name, remote: parent, startAtMs: 0, skewMs: 0, disk })
  }

  #startClient(name: string, at: string, rest: string): void {
    const others = this.#world.alive().map((server) => server.host)
    const servers = [at, ...others.filter((other) => other !== at)]
    const subscribe = / for (.*)/.exec(rest)?.[1]
    const publishTo = / to (.*)/.exec(rest)?.[1]
    const usual = { name, servers, startAtMs: 0, ackLevel: 'logged', publishEveryMs: undefined } as const
    this.#world.startClient(
      subscribe === undefined && publishTo === undefined
        ? usual
        : {
            ...usual,
            topics: {
              subscribe: listOf(subscribe ?? '').filter((filter) => filter !== ''),
              publishTo: publishTo === undefined ? [] : [publishTo],
              changes: [],
            },
          },
    )
  }

  #startMqttClient(name: string, at: string, filter: string | undefined): void {
    const others = this.#world.alive().map((server) => server.host)
    this.#world.startMqttClient({
      name,
      servers: [at, ...others.filter((other) => other !== at)],
      startAtMs: 0,
      version: 5,
      subscriptions: filter === undefined ? [] : [{ filter, qos: 2 }],
      deliversOn: 'publish',
    })
  }

  #startWorker(name: string, at: string, filter: string): void {
    const others = this.#world.alive().map((server) => server.host)
    this.#world.startWorker({
      name,
      servers: [at, ...others.filter((other) => other !== at)],
      startAtMs: 0,
      group: { name: 'g', filter, maxAttempts: 2, backoffMs: 100, failsAlwaysEvery: 3 },
      concurrency: 1,
      leaseMs: 1_000,
      jobMs: [100, 100],
    })
  }

  /** Sends one command as a plain client, and records the reply. */
  #ask(at: string, username: string, command: 'LOGIN' | 'REGISTER', secret: string): void {
    const { host, port } = this.#world.addressOf(at)
    this.#world.network.dial(username, `${host}:${port}`, 'client', {
      opened: (connection) => {
        const socket = new LineSocket(connection, 'dialler', nodePlatform, {
          line: (text) => {
            this.#recorder.say(username, `receives ${text}`)
            socket.close()
          },
          closed: (info) => this.#recorder.say(username, `loses its connection: ${info}`),
        })
        socket.writeLine(JSON.stringify({ command, username, secret }))
        socket.flush()
        return socket
      },
      failed: (why) => this.#recorder.say(username, `cannot connect: ${why}`),
    })
  }

  #readHistory(filter: string, at: string): void {
    const { host, port } = this.#world.addressOf(at)
    const { queue, network, platform } = this.#world
    const dialler = new Dialler({ queue, network, platform, random: new Random(1) }, 'reader')
    const say = (text: string): void => this.#recorder.say('reader', text)
    dialler.dial(`${host}:${port}`, {
      opened: () =>
        dialler.send({ command: 'LOGIN', username: 'anonymous', features: ['topics', 'history'] }),
      line: (text) => {
        const said = JSON.parse(text) as ServerCommand
        if (said.command === 'LOGIN_SUCCESS') dialler.send({ command: 'HISTORY', id: 1, filters: [filter] })
        else if (said.command === 'ACTIVITY_BROADCAST')
          say(`reads ${JSON.stringify(said.activity)} on ${said.topic}`)
        else if (said.command === 'HISTORY_END') {
          say(`is at the end of the page, gap: ${said.gap ?? 'none'}`)
          dialler.close()
        }
      },
      closed: () => say('loses its connection'),
      failed: (info) => say(`cannot connect: ${info}`),
    })
  }

  /**
   * Partitions these hosts from all others. Also adds the partition to the plan's faults, which the checkers read to
   * decide which guarantees apply.
   */
  #part(side: readonly string[]): void {
    const world = this.#world
    const fault = {
      kind: 'partition',
      atMs: world.elapsedMs,
      forMs: Infinity,
      side,
      direction: 'both',
    } satisfies Fault
    const faults = world.plan.faults as Fault[]
    faults.push(fault)
    const heal = world.network.cut((from, to) => side.includes(from) !== side.includes(to))
    this.#heal = (): void => {
      fault.forMs = world.elapsedMs - fault.atMs
      heal()
    }
  }

  #server(name: string): ServerProcess {
    const server = this.#world.server(name)
    if (server === undefined) throw new Error(`no server ${name} is alive`)
    return server
  }

  #client(name: string): World['clients'][number] {
    const client = [...this.#world.clients, ...this.#world.topicClients].find(
      ({ options }) => options.name === name,
    )
    if (client === undefined) throw new Error(`no client ${name}`)
    return client
  }
}

/** Formats the tree, as in `a > (b > d, c)`. */
function drawTree(servers: readonly ServerProcess[]): string {
  const byId = new Map(servers.map((server) => [server.id, server]))
  const draw = (server: ServerProcess): string => {
    const children = server.core
      .inspect()
      .childIds.map((id) => byId.get(id))
      .filter((child) => child !== undefined)
      .sort((a, b) => (a.id < b.id ? -1 : 1))
    const name = shortName(server.id)
    if (children.length === 0) return name
    const below = children.map(draw).join(', ')
    return children.length === 1 ? `${name} > ${below}` : `${name} > (${below})`
  }
  return servers
    .filter(({ core }) => core.inspect().role !== 'child')
    .map(draw)
    .join('   ')
}

function asTopic(text: string): Topic {
  const topic = topics.find((known) => known === text)
  if (topic === undefined) throw new Error(`no such topic: ${text}`)
  return topic
}
