/**
 * Checks deliveries for loss, duplicates and reordering. It uses only the clients' records, because the broker's own
 * indexes and sequence numbers are under test.
 */

/** What one publisher sent. */
export interface PublisherRecord {
  readonly name: string
  /** Numbers 1 to `sent` were given to `send()`. */
  readonly sent: number
  /** The message numbers for which `send()` resolved. */
  readonly acknowledged: readonly number[]
}

/** What one client received, in the order in which it received it. */
export interface ReceiverRecord {
  readonly name: string
  readonly received: readonly Receipt[]
}

export interface Receipt {
  readonly publisher: string
  readonly number: number
  /** Arrival time on this process's monotonic clock. The audit ignores it; it helps with debugging. */
  readonly atMs?: number
  /** The timestamp that the cluster assigned to the message. */
  readonly timestamp?: number
}

export interface AuditResult {
  readonly sent: number
  readonly acknowledged: number
  /** Number of messages sent but never acknowledged. */
  readonly unacknowledged: number
  /** Number of deliveries, summed over all receivers. */
  readonly delivered: number
  /** Acknowledged messages that a receiver did not get, added up over the receivers. */
  readonly lost: number
  /** Number of duplicate deliveries. */
  readonly twice: number
  /** Number of deliveries that violate the total order or their publisher's order. */
  readonly outOfOrder: number
  /** Descriptions of the first few violations. */
  readonly examples: readonly string[]
}

const mostExamples = 20

/**
 * Every receiver must have been connected before the first message. Per-publisher order is always checked.
 * @param hasTotalOrder whether the total-order guarantee covers a message (default: always)
 */
export function auditDeliveries(
  publishers: readonly PublisherRecord[],
  receivers: readonly ReceiverRecord[],
  hasTotalOrder: (receipt: Receipt) => boolean = () => true,
): AuditResult {
  const acknowledged = publishers.flatMap(({ name, acknowledged }) =>
    acknowledged.map((number) => keyOf({ publisher: name, number })),
  )
  const sent = publishers.reduce((sum, publisher) => sum + publisher.sent, 0)
  const reference = referenceOrder(receivers)
  let lost = 0
  let twice = 0
  let outOfOrder = 0
  const examples: string[] = []
  const note = (violation: string): void => {
    if (examples.length < mostExamples) examples.push(violation)
  }
  for (const { name, received } of receivers) {
    const had = new Set<string>()
    let latestPosition = -1
    const latestNumber = new Map<string, number>()
    for (const receipt of received) {
      const key = keyOf(receipt)
      if (had.has(key)) {
        twice += 1
        note(`${name} received ${key} twice`)
        continue
      }
      had.add(key)
      const position = hasTotalOrder(receipt) ? reference.get(key) : undefined
      const breaksOneOrder = position !== undefined && position < latestPosition
      const breaksSenderOrder = receipt.number < (latestNumber.get(receipt.publisher) ?? 0)
      if (breaksOneOrder || breaksSenderOrder) {
        outOfOrder += 1
        note(`${name} received ${key} out of ${breaksSenderOrder ? 'publisher' : 'total'} order`)
      }
      if (position !== undefined) latestPosition = Math.max(latestPosition, position)
      latestNumber.set(receipt.publisher, Math.max(receipt.number, latestNumber.get(receipt.publisher) ?? 0))
    }
    const missing = acknowledged.filter((key) => !had.has(key))
    lost += missing.length
    for (const key of missing) note(`${name} did not receive ${key}`)
  }
  return {
    sent,
    acknowledged: acknowledged.length,
    unacknowledged: sent - acknowledged.length,
    delivered: receivers.reduce((sum, { received }) => sum + received.length, 0),
    lost,
    twice,
    outOfOrder,
    examples,
  }
}

export const isClean = (result: AuditResult): boolean =>
  result.lost === 0 && result.twice === 0 && result.outOfOrder === 0 && result.unacknowledged === 0

/**
 * Each message's position at the receiver with the most messages. Any receiver would do as the reference for total
 * order.
 */
function referenceOrder(receivers: readonly ReceiverRecord[]): Map<string, number> {
  let reference = new Map<string, number>()
  for (const { received } of receivers) {
    const positions = new Map<string, number>()
    for (const receipt of received) {
      const key = keyOf(receipt)
      if (!positions.has(key)) positions.set(key, positions.size)
    }
    if (positions.size > reference.size) reference = positions
  }
  return reference
}

export const keyOf = (receipt: Receipt) => `${receipt.publisher}/${receipt.number}`
