/**
 * A server restarts without its data or a parent to join, so it founds a second cluster with no accounts or ACLs.
 * Before the two merge, one client registers an existing user's name there, and an anonymous one publishes to a denied
 * topic and floods the log.
 */
import type { Target } from './target.js'
import { isAnyLeft, type FaultScene } from './fault-scene.js'

export interface EmptiedFault {
  readonly kind: 'emptied'
  readonly atMs: number
  readonly target: Target
  readonly downMs: number
  /** The user's registration and the rule for `deniedTopic` must be logged before the fault. */
  readonly username: string
  readonly deniedTopic: string
  /** The number of permitted messages with which to flood the new log. */
  readonly flood: number
}

/** The text of the messages that the cluster must never deliver. */
export const forbiddenText = 'forbidden by the cluster'

export function strikeEmptied(
  scene: FaultScene,
  { target, downMs, username, deniedTopic, flood }: EmptiedFault,
): void {
  const server = scene.find(target)
  if (server === undefined || !isAnyLeft(scene, server)) return
  server.crash()
  const message = (topic: string, text: string): object => ({
    command: 'ACTIVITY_MESSAGE',
    topic,
    activity: { text },
  })
  const login = { command: 'LOGIN', features: ['topics'], broadcasts: false }
  scene.queue.after(downMs, () => {
    const talk = scene.startEmptied(server.host)
    talk?.([
      { command: 'REGISTER', username, secret: 'guess' },
      { ...login, username, secret: 'guess' },
      message('emptied/forged', forbiddenText),
    ])
    talk?.([
      { ...login, username: 'anonymous' },
      message(deniedTopic, forbiddenText),
      ...Array.from({ length: flood }, (_, k) => message('emptied/flood', `allowed ${k}`)),
    ])
  })
}
