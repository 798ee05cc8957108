/**
 * A power failure: all servers and the clock crash at once, and restart with their disks at different times. Every
 * acknowledged message must still be delivered.
 */
import type { Random } from '@jwp/protocol'
import { crashablePublishers, type FaultContext, type FaultScene } from './fault-scene.js'
import { crashAfterNextAck } from './last-words-fault.js'

export interface BlackoutFault {
  readonly kind: 'blackout'
  readonly atMs: number
  /** Each server's downtime, in order of name. The list repeats if it is too short. */
  readonly backAfterMs: readonly number[]
  /**
   * The power fails right after this client's next acknowledgement, and the client dies too, so it cannot resend. If
   * absent, the power fails at `atMs` and all clients survive.
   */
  readonly lastWordsOf?: string
}

export function drawBlackouts(random: Random, context: FaultContext): BlackoutFault[] {
  const blackouts: BlackoutFault[] = []
  for (let k = 1 + random.below(2); k > 0; k--) {
    const atMs = Math.floor(random.between(context.fromMs, context.toMs))
    const mostMs = random.pick([20, 300, 3_000])
    const backAfterMs = context.servers.map(() => Math.floor(random.between(1, mostMs)))
    // The fault is used only if all servers have disks, since otherwise nothing would survive to be checked.
    const mortal = random.chance(0.75) ? crashablePublishers(context) : []
    const lastWordsOf = mortal.length > 0 ? { lastWordsOf: random.pick(mortal).name } : {}
    if (context.disks === 'all') blackouts.push({ kind: 'blackout', atMs, backAfterMs, ...lastWordsOf })
  }
  return blackouts
}

export function strikeBlackout(scene: FaultScene, fault: BlackoutFault): void {
  if (fault.lastWordsOf === undefined) cutPower(scene, fault)
  else crashAfterNextAck(scene, fault.lastWordsOf, () => cutPower(scene, fault))
}

function cutPower(scene: FaultScene, fault: BlackoutFault): void {
  const servers = [...scene.alive()].sort((a, b) => (a.host < b.host ? -1 : 1))
  for (const server of servers) server.crash()
  scene.clock.crash()
  servers.forEach(({ host }, k) => {
    let isBack = false
    const comeBack = (): void => {
      if (!isBack) scene.startAgain(host)
      isBack = true
    }
    scene.queue.after(fault.backAfterMs[k % fault.backAfterMs.length] ?? 1, comeBack)
    scene.atHeal(comeBack)
  })
  scene.queue.after(fault.backAfterMs[0] ?? 1, () => scene.clock.start())
}
