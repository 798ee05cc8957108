/** A client without an account keeps trying to log in anonymously, and to register, at every server. */
import type { FaultScene } from './fault-scene.js'

export interface StrangerFault {
  readonly kind: 'stranger'
  readonly atMs: number
  readonly forMs: number
  readonly everyMs: number
}

export function strikeStranger(scene: FaultScene, fault: StrangerFault): void {
  const { forMs, everyMs } = fault
  for (const { host } of scene.alive()) {
    scene.talk(host, [{ command: 'LOGIN', username: 'anonymous' }])
    scene.talk(host, [{ command: 'REGISTER', username: `stranger${forMs}`, secret: 'guess' }])
  }
  if (forMs > everyMs)
    scene.queue.after(everyMs, () => strikeStranger(scene, { ...fault, forMs: forMs - everyMs }))
}
