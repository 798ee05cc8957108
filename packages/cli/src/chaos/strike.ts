/** Injects one fault into the cluster, and resolves when the fault has ended. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { NetworkView } from '@jwp/server'
import { cutApart, cutFrom, cutFromClients, cutOff, cutPair } from './cuts.js'
import { describeFault, kindOf } from './describe-fault.js'
import type { Fault, Target } from './fault.js'
import type { Fleet } from './fleet.js'
import { strikeClock } from './strike-clock.js'

/** The outcome of a fault. Times are on this process's monotonic clock. */
export interface StruckFault {
  readonly fault: Fault
  readonly words: string
  /** The label under which the fault is counted in statistics. */
  readonly kind: string
  /** The affected server, if the fault targets one. */
  readonly server: string | undefined
  readonly fromMs: number
  readonly toMs: number
  /** Time between the first and the last server coming back after a blackout. */
  readonly returnSpreadMs?: number
  /** Why the fault was skipped, if it was. */
  readonly sparedSince?: string
}

/** The cluster's state during a round. Roles are resolved once at the start, for all of the round's faults. */
export class Scene {
  #root: string | undefined
  #heir: string | undefined
  /** The root and its in-sync children. While one of them survives, no message is lost and total order holds. */
  #electors: ReadonlySet<string> = new Set()
  readonly #ended = new Set<string>()
  readonly paused = new Set<string>()
  /** Servers paused at any time in this round. They report the stall only after they resume. */
  readonly wasPaused = new Set<string>()

  constructor(view: NetworkView) {
    this.update(view)
  }

  /** Resolves the roles, again before a drill's last fault. Of several roots, the one with the most children counts. */
  update(view: NetworkView): void {
    const roots = view.servers.filter(({ role }) => role === 'root')
    const [root] = roots.sort((a, b) => b.children.length - a.children.length)
    const core = (root?.children ?? []).filter((child) => child.core).map(({ address }) => address.name)
    this.#root = root?.name
    this.#heir = root?.succession[0]?.address.name
    this.#electors = new Set([...(root ? [root.name] : []), ...core])
  }

  isRoot(server: string | undefined): boolean {
    return server !== undefined && server === this.#root
  }

  nameOf(target: Target): string | undefined {
    if ('server' in target) return target.server
    return target.role === 'root' ? this.#root : (this.#heir ?? this.#root)
  }

  /** Whether this server is the last survivor of the root and its in-sync children, which the guarantees require. */
  wouldEndCore(server: string): boolean {
    const left = [...this.#electors].filter((name) => name !== server && !this.#ended.has(name))
    return this.#electors.has(server) && left.length === 0
  }

  ended(server: string): void {
    this.#ended.add(server)
  }
}

export async function strike(
  drawn: Fault,
  fleet: Fleet,
  scene: Scene,
  onStruck: (words: string) => void,
): Promise<StruckFault> {
  const server = 'target' in drawn ? scene.nameOf(drawn.target) : undefined
  const fault = withAnother(drawn, server, fleet.names)
  const fromMs = performance.now()
  const words = describeFault(fault, server)
  const told = { fault, words, kind: kindOf(fault, scene.isRoot(server)), server, fromMs }
  const sparedSince = reasonToSpare(fault, fleet, scene, server)
  onStruck(sparedSince === undefined ? words : `${words}: skipped, ${sparedSince}`)
  if (sparedSince !== undefined) return { ...told, toMs: fromMs, sparedSince }
  if (fault.kind === 'blackout') {
    const returnSpreadMs = await blackout(fault.backAfterMs, fleet)
    return { ...told, toMs: performance.now(), returnSpreadMs }
  }
  await execute(fault, fleet, scene, server ?? '')
  return { ...told, toMs: performance.now() }
}

/** Picks a different peer if the target's role resolved to the server that it is to be partitioned from. */
function withAnother(fault: Fault, server: string | undefined, names: readonly string[]): Fault {
  if (fault.kind !== 'cut-pair' || fault.other !== server) return fault
  return { ...fault, other: names.find((name) => name !== server) ?? fault.other }
}

function reasonToSpare(
  fault: Fault,
  fleet: Fleet,
  scene: Scene,
  server: string | undefined,
): string | undefined {
  if (!('target' in fault)) return undefined
  if (server === undefined) return 'there is none at the moment'
  if (!fleet.process(server).isRunning) return 'it is down'
  if ((fault.kind === 'kill' || fault.kind === 'restart') && !fleet.isStrict && scene.wouldEndCore(server))
    return 'it is the last of the root and its in-sync children'
  if (fault.kind === 'restart' && scene.paused.has(server)) return 'it is paused'
  if (fault.kind === 'pause' && scene.paused.has(server)) return 'it is paused already'
  return undefined
}

async function execute(
  fault: Exclude<Fault, { kind: 'blackout' }>,
  fleet: Fleet,
  scene: Scene,
  server: string,
): Promise<void> {
  switch (fault.kind) {
    case 'kill':
      scene.ended(server)
      await fleet.process(server).kill()
      await sleep(fault.backAfterMs)
      return fleet.startAgain(server)
    case 'restart':
      scene.ended(server)
      await fleet.process(server).leave()
      return fleet.startAgain(server)
    case 'pause': {
      const paused = fleet.process(server)
      scene.paused.add(server)
      scene.wasPaused.add(server)
      paused.pause()
      await sleep(fault.forMs)
      paused.resume()
      scene.paused.delete(server)
      return
    }
    case 'cut-off':
      return silence(fleet.cut(cutOff(server, fault.way)), fault.forMs)
    case 'cut-pair':
      return silence(fleet.cut(cutPair(server, fault.other, fault.way)), fault.forMs)
    case 'cut-heir': {
      const others = [scene.nameOf({ role: 'heir' })!, ...(fault.andClocks ? fleet.clockNames : [])]
      return silence(fleet.cut(cutFrom(server, others)), fault.forMs)
    }
    case 'disk':
      return silence(fleet.delayDisk(server, fault.delayMs ?? Infinity), fault.forMs)
    case 'cut-apart':
      return silence(fleet.cut(cutApart(fault.side, fleet.names)), fault.forMs)
    case 'cut-clients':
      return silence(fleet.cut(cutFromClients(server)), fault.forMs)
    case 'hang-up':
      return fleet.process(server).dropConnections()
    case 'clock':
      return strikeClock(fault, fleet)
  }
}

async function blackout(backAfterMs: number, fleet: Fleet): Promise<number> {
  await Promise.all([...fleet.names, ...fleet.clockNames].map((name) => fleet.process(name).kill()))
  await sleep(backAfterMs)
  return fleet.startAll()
}

async function silence(end: () => void, forMs: number): Promise<void> {
  await sleep(forMs)
  end()
}
