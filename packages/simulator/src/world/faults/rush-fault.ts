/** A client publishes a burst of messages, many per write, so that servers replicate them in large batches. */
import type { FaultScene } from './fault-scene.js'

export interface RushFault {
  readonly kind: 'rush'
  readonly atMs: number
  readonly client: string
  /** The number of batches. */
  readonly times: number
  /** The number of messages per batch. */
  readonly atOnce: number
  /** The interval between batches. */
  readonly everyMs: number
}

export function strikeRush(scene: FaultScene, { client, times, atOnce, everyMs }: RushFault): void {
  let isOver = false
  scene.atHeal(() => {
    isOver = true
  })
  for (let k = 0; k < times; k++)
    scene.queue.after(k * everyMs, () => {
      if (!isOver) scene.publishAtOnce(client, atOnce)
    })
}

export function describeRush({ client, times, atOnce, everyMs }: RushFault): string {
  return `${client} publishes ${atOnce} at once${times > 1 ? `, ${times} times, every ${everyMs}ms` : ''}`
}
