/**
 * Checks the guarantee for topic subscribers (docs/build/topics.md): every matching message arrives once and in order,
 * for a device across all its connections. It uses only the clients' records.
 */
import { keyOf, type PublisherRecord, type Receipt } from '../../../../shared/workload/delivery-audit.js'
import { matchesAny } from './topic-filter.js'

export interface TopicReceipt extends Receipt {
  readonly atMs: number
  /** The topic that the message was delivered with. */
  readonly topic: string | undefined
}

/** One period online, from login to disconnect. */
export interface Visit {
  readonly received: readonly TopicReceipt[]
  /** Messages received from this time on may be redelivered after the next login. Infinity allows no redelivery. */
  readonly mayRepeatFromMs: number
}

export interface TopicReader {
  readonly name: string
  /** The reader's filters, all subscribed before the first message was published. */
  readonly filters: readonly string[]
  readonly visits: readonly Visit[]
}

export interface ReadingResult {
  readonly readers: number
  readonly visits: number
  /** Acknowledged messages that match a reader's filters, summed over all readers. */
  readonly due: number
  readonly delivered: number
  readonly lost: number
  readonly twice: number
  readonly outOfOrder: number
  /** Deliveries that match none of the reader's filters. */
  readonly unasked: number
  /** Redeliveries after a reconnect that docs/reference/guarantees.md allows. */
  readonly repeated: number
  /** Descriptions of the first few violations. */
  readonly examples: readonly string[]
}

export interface ReadingRules {
  readonly topicOf: (number: number) => string
  /** Whether the total-order guarantee covers a message. */
  readonly hasTotalOrder: (receipt: Receipt) => boolean
  /** Each message's position in the reference order, by message key. */
  readonly positions: ReadonlyMap<string, number>
}

const mostExamples = 20

export function judgeReading(
  publishers: readonly PublisherRecord[],
  readers: readonly TopicReader[],
  rules: ReadingRules,
): ReadingResult {
  const published = publishers.flatMap(({ name, acknowledged }) =>
    acknowledged.map((number) => ({ publisher: name, number })),
  )
  const examples: string[] = []
  const counts = { due: 0, delivered: 0, lost: 0, twice: 0, outOfOrder: 0, unasked: 0, repeated: 0 }
  const note = (violation: 'lost' | 'twice' | 'outOfOrder' | 'unasked', text: string): void => {
    counts[violation] += 1
    if (examples.length < mostExamples) examples.push(text)
  }
  for (const reader of readers) {
    const had = judgeVisits(reader, rules, note, () => {
      counts.repeated += 1
    })
    counts.delivered += reader.visits.reduce((sum, { received }) => sum + received.length, 0)
    for (const message of published) {
      if (!matchesAny(reader.filters, rules.topicOf(message.number))) continue
      counts.due += 1
      if (!had.has(keyOf(message))) note('lost', `${reader.name} did not receive ${keyOf(message)}`)
    }
  }
  const visits = readers.reduce((sum, reader) => sum + reader.visits.length, 0)
  return { readers: readers.length, visits, ...counts, examples }
}

/** Checks one reader for duplicates, reordering and unmatched topics. Returns its received messages by key. */
function judgeVisits(
  { name, filters, visits }: TopicReader,
  { topicOf, hasTotalOrder, positions }: ReadingRules,
  note: (violation: 'twice' | 'outOfOrder' | 'unasked', text: string) => void,
  onRepeated: () => void,
): ReadonlyMap<string, unknown> {
  const had = new Map<string, { readonly visit: Visit; readonly atMs: number }>()
  const latestNumber = new Map<string, number>()
  let latestPosition = -1
  for (const visit of visits) {
    for (const receipt of visit.received) {
      const key = keyOf(receipt)
      const { publisher, number, topic, atMs } = receipt
      if (topic !== topicOf(number) || !matchesAny(filters, topic))
        note('unasked', `${name} received ${key} of ${topic ?? 'no topic'} without a matching filter`)
      const before = had.get(key)
      had.set(key, { visit, atMs })
      if (before !== undefined) {
        if (before.visit !== visit && before.atMs >= before.visit.mayRepeatFromMs) onRepeated()
        else note('twice', `${name} received ${key} twice`)
        continue
      }
      const position = hasTotalOrder(receipt) ? positions.get(key) : undefined
      const breaksSenderOrder = number < (latestNumber.get(publisher) ?? 0)
      if (breaksSenderOrder || (position !== undefined && position < latestPosition))
        note(
          'outOfOrder',
          `${name} received ${key} out of ${breaksSenderOrder ? "its sender's" : 'the one'} order`,
        )
      if (position !== undefined) latestPosition = Math.max(latestPosition, position)
      latestNumber.set(publisher, Math.max(number, latestNumber.get(publisher) ?? 0))
    }
  }
  return had
}

/** Builds the reference order from the reader that received the most messages. */
export function referenceOrder(readers: readonly TopicReader[]): ReadonlyMap<string, number> {
  let longest = new Map<string, number>()
  for (const { visits } of readers) {
    const positions = new Map<string, number>()
    for (const { received } of visits)
      for (const receipt of received)
        if (!positions.has(keyOf(receipt))) positions.set(keyOf(receipt), positions.size)
    if (positions.size > longest.size) longest = positions
  }
  return longest
}
