/** Records a subscription's messages until it ends. */
import type { Subscription } from '@jwp/client'
import type { TopicReceipt } from './topic-guarantee.js'

/** Never rejects: errors go to `onFailure`. */
export async function readInto(
  notes: TopicReceipt[],
  subscription: Subscription,
  onFailure: (words: string) => void,
  isGone: () => boolean = () => false,
): Promise<void> {
  try {
    for await (const { activity, topic } of subscription) {
      // After a simulated kill, buffered messages must not count as received.
      if (isGone()) return
      const { from, number } = activity
      notes.push({ publisher: String(from), number: Number(number), topic, atMs: performance.now() })
    }
  } catch (error) {
    onFailure(`stopped reading: ${error instanceof Error ? error.message : String(error)}`)
  }
}
