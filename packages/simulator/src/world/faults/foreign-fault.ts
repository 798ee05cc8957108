/**
 * A server crashes and is replaced by one with an incompatible protocol version. The others know its address, it has
 * their secrets and tries to connect, and a new server may be configured to join it. Finally the correct version is
 * restarted.
 */
import type { Random } from '@jwp/protocol'
import type { ForeignEra } from '../processes/foreign-server.js'
import { isAnyLeft, type FaultContext, type FaultScene } from './fault-scene.js'
import { drawTarget, describeTarget, type Target } from './target.js'

export interface ForeignFault {
  readonly kind: 'foreign'
  readonly atMs: number
  readonly forMs: number
  readonly target: Target
  readonly era: ForeignEra
  /** The interval between the incompatible server's connection attempts. If absent, it makes none. */
  readonly knockEveryMs?: number
  /** The delay after which a new server tries to join the incompatible one. If absent, none does. */
  readonly joinedAfterMs?: number
}

export function drawForeignServers(random: Random, context: FaultContext): ForeignFault[] {
  const names = context.servers.map((server) => server.name)
  const faults: ForeignFault[] = []
  for (let k = 1 + random.below(2); k > 0; k--) {
    const atMs = Math.floor(random.between(context.fromMs, context.toMs))
    const isKnocking = random.chance(0.7)
    const isJoined = random.chance(0.5)
    faults.push({
      kind: 'foreign',
      atMs,
      forMs: random.pick([300, 2_000, 20_000]),
      target: drawTarget(random, names),
      era: random.pick(['older', 'newer']),
      ...(isKnocking ? { knockEveryMs: random.pick([15, 60, 400]) } : {}),
      ...(isJoined ? { joinedAfterMs: Math.floor(random.between(0, 400)) } : {}),
    })
  }
  return faults
}

export function strikeForeign(scene: FaultScene, fault: ForeignFault): void {
  const server = scene.find(fault.target)
  if (server === undefined || !isAnyLeft(scene, server)) return
  server.crash()
  const { host } = server
  const { era, knockEveryMs, joinedAfterMs, forMs } = fault
  const end = scene.startForeign(host, { era, knockEveryMs })
  if (joinedAfterMs !== undefined) scene.queue.after(joinedAfterMs, () => scene.startNewcomer(host))
  let isOver = false
  const startTheRightOne = (): void => {
    if (isOver) return
    isOver = true
    end()
    scene.startAgain(host)
  }
  scene.queue.after(forMs, startTheRightOne)
  scene.atHeal(startTheRightOne)
}

export function describeForeign({ target, era, knockEveryMs, joinedAfterMs, forMs }: ForeignFault): string {
  const knocks = knockEveryMs === undefined ? '' : `, knocks every ${knockEveryMs}ms`
  const joined = joinedAfterMs === undefined ? '' : ', and a server is told to join it'
  return `${describeTarget(target)} dies, and an ${era} version takes its place for ${forMs}ms${knocks}${joined}`
}
