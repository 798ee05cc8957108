/**
 * Checks the guarantee for persistent MQTT sessions while total order holds (docs/build/mqtt.md): every acknowledged
 * message arrives in its sender's order, and only once if both ends use QoS 2. It uses only the clients' records.
 */
import { keyOf, type PublisherRecord, type Receipt } from '../../../../shared/workload/delivery-audit.js'
import type { ReadingResult } from '../readers/topic-guarantee.js'

/** The messages that one MQTT client published and received. */
export interface MqttNotes extends PublisherRecord {
  readonly qos: 1 | 2
  readonly visits: number
  readonly received: readonly Receipt[]
}

export interface MqttResult extends ReadingResult {
  readonly unacknowledged: number
  /** Messages lost, duplicated at QoS 2 or reordered while total order was not guaranteed. */
  readonly excused: number
}

const mostExamples = 20

export function judgeMqtt(
  clients: readonly MqttNotes[],
  hasTotalOrder: (receipt: Receipt) => boolean,
): MqttResult {
  const counts = { lost: 0, twice: 0, outOfOrder: 0, unasked: 0, repeated: 0, excused: 0 }
  const examples: string[] = []
  const published = clients.flatMap(({ name, acknowledged }) =>
    acknowledged.map((number) => ({ publisher: name, number })),
  )
  for (const { name, qos, received } of clients) {
    const note = (violation: keyof typeof counts, receipt: Receipt, text: string): void => {
      const isExcused = violation !== 'unasked' && !hasTotalOrder(receipt)
      counts[isExcused ? 'excused' : violation] += 1
      if (!isExcused && examples.length < mostExamples) examples.push(`${name}: ${keyOf(receipt)} ${text}`)
    }
    const had = new Set<string>()
    const latest = new Map<string, number>()
    for (const receipt of received) {
      const sender = clients.find((each) => each.name === receipt.publisher)
      if (sender === undefined || receipt.number > sender.sent) note('unasked', receipt, 'was never sent')
      else if (had.has(keyOf(receipt))) {
        if (qos === 2 && sender.qos === 2) note('twice', receipt, 'came twice at QoS 2')
        else counts.repeated += 1
      } else if (receipt.number < (latest.get(sender.name) ?? 0))
        note('outOfOrder', receipt, "came out of its sender's order")
      else latest.set(sender.name, receipt.number)
      had.add(keyOf(receipt))
    }
    for (const message of published) if (!had.has(keyOf(message))) note('lost', message, 'did not come')
  }
  const sum = (of: (client: MqttNotes) => number): number =>
    clients.reduce((total, client) => total + of(client), 0)
  return {
    readers: clients.length,
    visits: sum(({ visits }) => visits),
    due: published.length * clients.length,
    delivered: sum(({ received }) => received.length),
    unacknowledged: sum(({ sent }) => sent) - published.length,
    ...counts,
    examples,
  }
}
