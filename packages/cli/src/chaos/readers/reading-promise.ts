/**
 * What readers of topics are owed (docs/build/topics.md): what their filters mean, all of it, once and in order. That
 * holds for a device over all its visits. Judged from the notes of the clients alone.
 */
import { keyOf, type PublisherNotes, type Receipt } from '../../demo/delivery-audit.js'
import { areMeant } from './topic-filter.js'

export interface TopicReceipt extends Receipt {
  readonly atMs: number
  /** As it was told. */
  readonly topic: string | undefined
}

/** From a login to its end. */
export interface Visit {
  readonly received: readonly TopicReceipt[]
  /** What came at this moment or later may come again at the next visit; Infinity: nothing may. */
  readonly mayRepeatFromMs: number
}

export interface TopicReader {
  readonly name: string
  /** Confirmed before the first message. */
  readonly filters: readonly string[]
  readonly visits: readonly Visit[]
}

export interface ReadingResult {
  readonly readers: number
  readonly visits: number
  /** Acknowledged messages that a reader's filters mean, added up over the readers. */
  readonly due: number
  readonly delivered: number
  readonly lost: number
  readonly twice: number
  readonly outOfOrder: number
  /** No filter of the reader means them. */
  readonly unasked: number
  /** Came again after a return, as docs/reference/guarantees.md allows. */
  readonly repeated: number
  /** The first few flaws, in words. */
  readonly examples: readonly string[]
}

export interface ReadingRules {
  readonly topicOf: (number: number) => string
  /** Whether a message has the same place at all clients. */
  readonly hasOneOrder: (receipt: Receipt) => boolean
  /** Message by key: its place in the order that all are compared with. */
  readonly places: ReadonlyMap<string, number>
}

const mostExamples = 20

export function judgeReading(
  publishers: readonly PublisherNotes[],
  readers: readonly TopicReader[],
  rules: ReadingRules,
): ReadingResult {
  const said = publishers.flatMap(({ name, acknowledged }) =>
    acknowledged.map((number) => ({ publisher: name, number })),
  )
  const examples: string[] = []
  const counts = { due: 0, delivered: 0, lost: 0, twice: 0, outOfOrder: 0, unasked: 0, repeated: 0 }
  const note = (flaw: 'lost' | 'twice' | 'outOfOrder' | 'unasked', words: string): void => {
    counts[flaw] += 1
    if (examples.length < mostExamples) examples.push(words)
  }
  for (const reader of readers) {
    const had = judgeVisits(reader, rules, note, () => {
      counts.repeated += 1
    })
    counts.delivered += reader.visits.reduce((sum, { received }) => sum + received.length, 0)
    for (const message of said) {
      if (!areMeant(reader.filters, rules.topicOf(message.number))) continue
      counts.due += 1
      if (!had.has(keyOf(message))) note('lost', `${reader.name} did not receive ${keyOf(message)}`)
    }
  }
  const visits = readers.reduce((sum, reader) => sum + reader.visits.length, 0)
  return { readers: readers.length, visits, ...counts, examples }
}

/** All that came, by key. */
function judgeVisits(
  { name, filters, visits }: TopicReader,
  { topicOf, hasOneOrder, places }: ReadingRules,
  note: (flaw: 'twice' | 'outOfOrder' | 'unasked', words: string) => void,
  onRepeated: () => void,
): ReadonlyMap<string, unknown> {
  const had = new Map<string, { readonly visit: Visit; readonly atMs: number }>()
  const latestNumber = new Map<string, number>()
  let latestPlace = -1
  for (const visit of visits) {
    for (const receipt of visit.received) {
      const key = keyOf(receipt)
      const { publisher, number, topic, atMs } = receipt
      if (topic !== topicOf(number) || !areMeant(filters, topic))
        note('unasked', `${name} received ${key} of ${topic ?? 'no topic'} without a matching filter`)
      const before = had.get(key)
      had.set(key, { visit, atMs })
      if (before !== undefined) {
        if (before.visit !== visit && before.atMs >= before.visit.mayRepeatFromMs) onRepeated()
        else note('twice', `${name} received ${key} twice`)
        continue
      }
      const place = hasOneOrder(receipt) ? places.get(key) : undefined
      const breaksSenderOrder = number < (latestNumber.get(publisher) ?? 0)
      if (breaksSenderOrder || (place !== undefined && place < latestPlace))
        note(
          'outOfOrder',
          `${name} received ${key} out of ${breaksSenderOrder ? "its sender's" : 'the one'} order`,
        )
      if (place !== undefined) latestPlace = Math.max(latestPlace, place)
      latestNumber.set(publisher, Math.max(number, latestNumber.get(publisher) ?? 0))
    }
  }
  return had
}

/** The order of one reader: that which has had most. */
export function placesOf(readers: readonly TopicReader[]): ReadonlyMap<string, number> {
  let longest = new Map<string, number>()
  for (const { visits } of readers) {
    const places = new Map<string, number>()
    for (const { received } of visits)
      for (const receipt of received) if (!places.has(keyOf(receipt))) places.set(keyOf(receipt), places.size)
    if (places.size > longest.size) longest = places
  }
  return longest
}
