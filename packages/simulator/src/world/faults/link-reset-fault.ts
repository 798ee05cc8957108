/**
 * Resets a server's connection to its parent while both keep running. Everything in flight is lost, including
 * acknowledgements and progress reports, and the server must find a parent again.
 */
import type { FaultScene } from './fault-scene.js'
import type { Target } from './target.js'

export interface LinkResetFault {
  readonly kind: 'link-reset'
  readonly atMs: number
  readonly target: Target
}

export function strikeLinkReset(scene: FaultScene, { target }: LinkResetFault): void {
  scene.find(target)?.breakLinkToParent()
}
