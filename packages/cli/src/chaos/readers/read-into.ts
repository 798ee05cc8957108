/** Notes what comes of a subscription, until it ends. */
import type { Subscription } from '@jwp/client'
import type { TopicReceipt } from './reading-promise.js'

/** Never rejects. */
export async function readInto(
  notes: TopicReceipt[],
  subscription: Subscription,
  onFailure: (words: string) => void,
  isGone: () => boolean = () => false,
): Promise<void> {
  try {
    for await (const { activity, topic } of subscription) {
      // What a program had not handled when it was killed is nothing that it had.
      if (isGone()) return
      const { from, number } = activity
      notes.push({ publisher: String(from), number: Number(number), topic, atMs: performance.now() })
    }
  } catch (error) {
    onFailure(`stopped reading: ${error instanceof Error ? error.message : String(error)}`)
  }
}
