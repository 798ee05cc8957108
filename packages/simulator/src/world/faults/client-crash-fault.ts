/**
 * A client crashes and never returns. It cannot resend, so only its acknowledged messages are guaranteed to be
 * delivered.
 */
import type { Random } from '@jwp/protocol'
import type { FaultContext, FaultScene } from './fault-scene.js'

export interface ClientCrashFault {
  readonly kind: 'client-crash'
  readonly atMs: number
  readonly client: string
}

export function drawClientCrashes(random: Random, context: FaultContext): ClientCrashFault[] {
  // The first client always survives, to receive the others' messages.
  const faults: ClientCrashFault[] = []
  for (const { name } of context.clients.slice(1)) {
    if (!random.chance(0.3)) continue
    faults.push({
      kind: 'client-crash',
      atMs: Math.floor(random.between(context.fromMs, context.toMs)),
      client: name,
    })
  }
  return faults
}

export function strikeClientCrash(scene: FaultScene, fault: ClientCrashFault): void {
  scene.crashClient(fault.client)
}
