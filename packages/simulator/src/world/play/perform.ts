/**
 * Applies a playground user's actions to the simulation. Actions that do not apply are ignored, since a list may be
 * replayed.
 */
import type { Fault } from '../faults/fault.js'
import type { World } from '../world.js'
import type { Act } from './deed.js'

const slowFactor = 10
/** How long a moved client is blocked from its old server, which is enough to find another. */
const awayMs = 1_500

/** A faulty link, with the direction and kind of its fault. */
export interface LineState {
  readonly from: string
  readonly to: string
  readonly is: 'cut' | 'mute' | 'slow'
}

interface ActiveFault {
  /** The affected link, or undefined if the fault is not on a single link. */
  readonly line: LineState | undefined
  readonly end: () => void
}

export class Performer {
  readonly #world: World
  readonly #faults: Fault[]
  readonly #active = new Map<string, ActiveFault>()
  /** The servers that are cut off from all others, if there are any. */
  apart: readonly string[] = []
  /** The clients that have been made to stop reading from their sockets. */
  readonly ignoring = new Set<string>()

  /** @param faults receives the injected faults, on which the guarantees depend */
  constructor(world: World, faults: Fault[]) {
    this.#world = world
    this.#faults = faults
  }

  /** Whether any injected fault is still active. */
  get isDisturbing(): boolean {
    return this.#active.size > 0
  }

  get lines(): LineState[] {
    return [...this.#active.values()].flatMap(({ line }) => line ?? [])
  }

  perform({ does, to: [first = '', second = ''] }: Act): void {
    const world = this.#world
    switch (does) {
      case 'kill':
        world.server(first)?.crash()
        return
      case 'start':
      case 'replace':
        if (this.#knows(first) && world.server(first) === undefined)
          world.startServer(first, { losesDisk: does === 'replace' })
        return
      case 'pause':
        return this.#pause(first)
      case 'wake':
        return this.#end(`pause ${first}`)
      case 'add':
        if (!this.#knows(first) && this.#knows(second))
          world.addServer({ name: first, remote: second, startAtMs: 0, skewMs: 0, disk: true })
        return
      case 'cut':
      case 'mute':
      case 'slow':
        return this.#disturb({ from: first, to: second, is: does })
      case 'mend':
        return this.#end(lineKey(first, second))
      case 'part':
        return this.#part(this.#below(first))
      case 'heal':
        for (const key of [...this.#active.keys()])
          if (key === 'part' || key.startsWith('line ')) this.#end(key)
        return
      case 'publish':
        return world.publish(first, (n) => `${first} says ${n}`)
      case 'ignore':
        return this.#ignore(first)
      case 'read':
        return this.#end(`ignore ${first}`)
      case 'move':
        return this.#move(first)
      case 'blackout':
        for (const server of world.alive()) server.crash()
        return world.clock.crash()
      case 'power':
        world.clock.start()
        for (const name of new Set(world.servers.map(({ host }) => host))) world.startAgain(name)
        return
      case 'traffic':
        return
    }
  }

  #knows(name: string): boolean {
    return this.#world.servers.some(({ host }) => host === name)
  }

  #pause(name: string): void {
    const server = this.#world.server(name)
    if (server === undefined) return
    server.pause()
    const fault = this.#note({ kind: 'pause', target: { part: 'named', name } })
    this.#activate(`pause ${name}`, undefined, () => {
      fault.end()
      server.resume()
    })
  }

  #disturb(line: LineState): void {
    const { from, to, is } = line
    const { network } = this.#world
    if (from === to) return
    if (is === 'slow') {
      network.slowLink(from, to, slowFactor)
      const fault = this.#note({ kind: 'slow', host: from, factor: slowFactor })
      this.#activate(lineKey(from, to), line, () => {
        network.slowLink(from, to, 1)
        fault.end()
      })
      return
    }
    const mend = network.cut((a, b) => (a === from && b === to) || (is === 'cut' && a === to && b === from))
    const direction = is === 'cut' ? 'both' : 'out'
    const fault = this.#note({ kind: 'partition', side: [from], against: [to], direction })
    this.#activate(lineKey(from, to), line, () => {
      mend()
      fault.end()
    })
  }

  #part(servers: readonly string[]): void {
    if (servers.length === 0) return
    const clients = this.#world.clients.filter(({ endpoint }) => {
      const host = endpoint === undefined ? undefined : this.#world.serverAt(endpoint)?.host
      return host !== undefined && servers.includes(host)
    })
    const side = [...servers, ...clients.map(({ host }) => host)]
    const isHere = new Set(side)
    const mend = this.#world.network.cut((a, b) => isHere.has(a) !== isHere.has(b))
    const fault = this.#note({ kind: 'partition', side, direction: 'both' })
    this.#activate('part', undefined, () => {
      mend()
      fault.end()
      this.apart = []
    })
    this.apart = side
  }

  #below(name: string): string[] {
    const alive = this.#world.alive().map((server) => ({ server, ...server.core.inspect() }))
    const found = alive.filter(({ server }) => server.host === name)
    for (const { server } of found)
      found.push(...alive.filter((other) => other.parent === server.id && !found.includes(other)))
    return found.map(({ server }) => server.host)
  }

  #ignore(name: string): void {
    const isClient = this.#world.clients.some((client) => client.host === name && client.isAlive)
    if (!isClient) return
    const read = this.#world.stall(name)
    this.ignoring.add(name)
    this.#activate(`ignore ${name}`, undefined, () => {
      this.ignoring.delete(name)
      read()
    })
  }

  #move(name: string): void {
    const client = this.#world.clients.find(({ host }) => host === name)
    const server = client?.endpoint === undefined ? undefined : this.#world.serverAt(client.endpoint)
    if (client === undefined || server === undefined) return
    client.loseConnection()
    const mend = this.#world.network.cut((a, b) => a === name && b === server.host)
    this.#world.queue.after(awayMs, mend)
  }

  #activate(key: string, line: LineState | undefined, end: () => void): void {
    this.#end(key)
    this.#active.set(key, { line, end })
  }

  #end(key: string): void {
    const lasting = this.#active.get(key)
    this.#active.delete(key)
    lasting?.end()
  }

  /** Records an open-ended fault. Until `end` is called, its `forMs` is the duration so far. */
  #note(fault: DistributiveOmit<Extract<Fault, { forMs: number }>, 'atMs' | 'forMs'>): { end(): void } {
    const world = this.#world
    const atMs = world.elapsedMs
    let endMs: number | undefined
    this.#faults.push({
      ...fault,
      atMs,
      get forMs() {
        return (endMs ?? world.elapsedMs) - atMs
      },
    })
    return {
      end: () => {
        endMs = world.elapsedMs
      },
    }
  }
}

type DistributiveOmit<Union, Key extends PropertyKey> = Union extends unknown ? Omit<Union, Key> : never

const lineKey = (one: string, other: string): string => `line ${[one, other].sort().join(' ')}`
