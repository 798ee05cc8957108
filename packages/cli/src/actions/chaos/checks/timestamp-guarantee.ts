/**
 * Checks that timestamps increase in delivery order, and that all clients see the same timestamp for a message
 * (docs/reference/guarantees.md). It applies only where total order is guaranteed.
 */
import { keyOf, type Receipt, type ReceiverRecord } from '../../../shared/workload/delivery-audit.js'

const mostExamples = 20

/** Returns a description of each violation, up to `mostExamples`. */
export function timestampFaults(
  receivers: readonly ReceiverRecord[],
  hasTotalOrder: (receipt: Receipt) => boolean,
): string[] {
  const faults: string[] = []
  const known = new Map<string, number>()
  for (const { name, received } of receivers) {
    let latest = 0
    for (const receipt of received) {
      const { timestamp } = receipt
      if (timestamp === undefined || !hasTotalOrder(receipt)) continue
      const key = keyOf(receipt)
      const told = known.get(key)
      known.set(key, timestamp)
      if (told !== undefined && told !== timestamp)
        faults.push(`${name} received ${key} with timestamp ${timestamp}, another client with ${told}`)
      else if (timestamp <= latest)
        faults.push(`${name} received ${key} with timestamp ${timestamp}, after ${latest}`)
      latest = Math.max(latest, timestamp)
    }
  }
  return faults.slice(0, mostExamples)
}
