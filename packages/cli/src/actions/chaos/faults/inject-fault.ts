/** Injects one fault into the cluster, and resolves when the fault has ended. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { NetworkView } from '@jwp/server/internal'
import {
  partitionSides,
  partitionFrom,
  partitionFromClients,
  isolate,
  partitionPair,
} from '../fleet/partitions.js'
import { describeFault, kindOf } from '../schedule/describe-fault.js'
import type { Fault, Target } from '../schedule/fault.js'
import type { Fleet } from '../fleet/fleet.js'
import { injectClockFault } from './inject-clock-fault.js'

/** The outcome of a fault. Times are on this process's monotonic clock. */
export interface InjectedFault {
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
  readonly skipReason?: string
}

/** The cluster's state during a round. Roles are resolved once at the start, for all of the round's faults. */
export class RoundState {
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

  /**
   * Records which servers are the root, its successor and its in-sync children. A scripted scenario calls this again
   * before its last fault. If there are several roots, the one with the most children is used.
   */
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

  /**
   * Whether stopping this server would leave neither the root nor any in-sync child running. The guarantees hold only
   * if one of them survives.
   */
  wouldEndCore(server: string): boolean {
    const left = [...this.#electors].filter((name) => name !== server && !this.#ended.has(name))
    return this.#electors.has(server) && left.length === 0
  }

  ended(server: string): void {
    this.#ended.add(server)
  }
}

export async function injectFault(
  drawn: Fault,
  fleet: Fleet,
  roundState: RoundState,
  onInjected: (words: string) => void,
): Promise<InjectedFault> {
  const server = 'target' in drawn ? roundState.nameOf(drawn.target) : undefined
  const fault = withDistinctPeer(drawn, server, fleet.names)
  const fromMs = performance.now()
  const words = describeFault(fault, server)
  const outcome = { fault, words, kind: kindOf(fault, roundState.isRoot(server)), server, fromMs }
  const skipReason = reasonToSkip(fault, fleet, roundState, server)
  onInjected(skipReason === undefined ? words : `${words}: skipped, ${skipReason}`)
  if (skipReason !== undefined) return { ...outcome, toMs: fromMs, skipReason }
  if (fault.kind === 'blackout') {
    const returnSpreadMs = await blackout(fault.backAfterMs, fleet)
    return { ...outcome, toMs: performance.now(), returnSpreadMs }
  }
  await execute(fault, fleet, roundState, server ?? '')
  return { ...outcome, toMs: performance.now() }
}

/** Picks a different peer if the target's role resolved to the server that it is to be partitioned from. */
function withDistinctPeer(fault: Fault, server: string | undefined, names: readonly string[]): Fault {
  if (fault.kind !== 'cut-pair' || fault.other !== server) return fault
  return { ...fault, other: names.find((name) => name !== server) ?? fault.other }
}

function reasonToSkip(
  fault: Fault,
  fleet: Fleet,
  roundState: RoundState,
  server: string | undefined,
): string | undefined {
  if (!('target' in fault)) return undefined
  if (server === undefined) return 'there is none at the moment'
  if (!fleet.process(server).isRunning) return 'it is down'
  if (
    (fault.kind === 'kill' || fault.kind === 'restart') &&
    !fleet.survivesAllMembers &&
    roundState.wouldEndCore(server)
  )
    return 'it is the last of the root and its in-sync children'
  if (fault.kind === 'restart' && roundState.paused.has(server)) return 'it is paused'
  if (fault.kind === 'pause' && roundState.paused.has(server)) return 'it is paused already'
  return undefined
}

async function execute(
  fault: Exclude<Fault, { kind: 'blackout' }>,
  fleet: Fleet,
  roundState: RoundState,
  server: string,
): Promise<void> {
  switch (fault.kind) {
    case 'kill':
      roundState.ended(server)
      await fleet.process(server).kill()
      await sleep(fault.backAfterMs)
      return fleet.startAgain(server)
    case 'restart':
      roundState.ended(server)
      await fleet.process(server).leave()
      return fleet.startAgain(server)
    case 'pause': {
      const paused = fleet.process(server)
      roundState.paused.add(server)
      roundState.wasPaused.add(server)
      paused.pause()
      await sleep(fault.forMs)
      paused.resume()
      roundState.paused.delete(server)
      return
    }
    case 'cut-off':
      return undoAfter(fleet.cut(isolate(server, fault.way)), fault.forMs)
    case 'cut-pair':
      return undoAfter(fleet.cut(partitionPair(server, fault.other, fault.way)), fault.forMs)
    case 'cut-heir': {
      const others = [roundState.nameOf({ role: 'heir' })!, ...(fault.andClocks ? fleet.clockNames : [])]
      return undoAfter(fleet.cut(partitionFrom(server, others)), fault.forMs)
    }
    case 'disk':
      return undoAfter(fleet.delayDisk(server, fault.delayMs ?? Infinity), fault.forMs)
    case 'cut-apart':
      return undoAfter(fleet.cut(partitionSides(fault.side, fleet.names)), fault.forMs)
    case 'cut-clients':
      return undoAfter(fleet.cut(partitionFromClients(server)), fault.forMs)
    case 'hang-up':
      return fleet.process(server).dropConnections()
    case 'clock':
      return injectClockFault(fault, fleet)
  }
}

async function blackout(backAfterMs: number, fleet: Fleet): Promise<number> {
  await Promise.all([...fleet.names, ...fleet.clockNames].map((name) => fleet.process(name).kill()))
  await sleep(backAfterMs)
  return fleet.startAll()
}

async function undoAfter(end: () => void, forMs: number): Promise<void> {
  await sleep(forMs)
  end()
}
