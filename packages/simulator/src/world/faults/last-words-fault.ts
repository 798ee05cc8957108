/**
 * A client and its server crash together, right after the server has acknowledged a message. Neither can resend it, so
 * this tests that it was replicated before the acknowledgement.
 */
import type { Random } from '@jwp/protocol'
import type { ServerProcess } from '../processes/server-process.js'
import { crashablePublishers, type FaultContext, type FaultScene } from './fault-scene.js'

export interface LastWordsFault {
  readonly kind: 'last-words'
  /** The crash follows the first acknowledgement after this time. */
  readonly atMs: number
  readonly client: string
}

export function drawLastWords(random: Random, context: FaultContext): LastWordsFault[] {
  // Generate only one such crash, since a message acknowledged at level `held` is guaranteed to survive only one.
  const mortal = crashablePublishers(context)
  if (mortal.length === 0) return []
  const atMs = Math.floor(random.between(context.fromMs, context.toMs))
  return [{ kind: 'last-words', atMs, client: random.pick(mortal).name }]
}

export function strikeLastWords(scene: FaultScene, fault: LastWordsFault): void {
  crashAfterNextAck(scene, fault.client, (server) => {
    if (scene.alive().length > 1) server.crash()
  })
}

/** Kills the client right after its next acknowledgement, and calls `then` with the server that sent it. */
export function crashAfterNextAck(
  scene: FaultScene,
  name: string,
  then: (server: ServerProcess) => void,
): void {
  let isArmed = true
  scene.atHeal(() => {
    isArmed = false
  })
  scene.observe({
    serverTells: (server, client, command) => {
      if (!isArmed || command.command !== 'ACTIVITY_ACK' || server.peerOfClient(client) !== name) return
      isArmed = false
      // Crash after the current turn, so that its output is sent first, although the crash may still lose some.
      scene.queue.after(0, () => {
        scene.crashClient(name)
        then(server)
      })
    },
  })
}
