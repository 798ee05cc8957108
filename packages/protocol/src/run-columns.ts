/**
 * Per-message arrays (columns) for a batch of messages (a run) that differ in topic, retain flag or publisher. Such a
 * run is called *mixed*, and one without columns *uniform*. Columns let the messages of one event-loop turn be sent,
 * logged and stored as one object, even with many topics or publishers.
 */
import type { PublisherId, Timestamp } from './ids.js'
import type { RetainMark } from './retained.js'

/** Arrays with one value per entry of a run. If an array is absent, its values follow from the run's own fields. */
export interface Columns {
  /**
   * The index of the batch's first entry in these arrays, which it may share with the batch that it was sliced from.
   */
  readonly from: number
  /** Mutable only so that a topic can be replaced by an equal string. */
  readonly topics: (string | undefined)[]
  readonly marks: readonly (RetainMark | undefined)[] | undefined
  /** Each entry's publisher. Present exactly when `numbers` is. */
  readonly publishers: readonly PublisherId[] | undefined
  readonly numbers: readonly number[] | undefined
  readonly timestamps: readonly Timestamp[] | undefined
}

/**
 * The placeholder `topic` of a batch that stores a topic per message. No filter matches it, so code that overlooks
 * `columns.topics` cannot leak a message.
 */
export const mixedTopic = '$mixed'

interface Run {
  readonly count: number
  readonly publisher: PublisherId
  readonly firstN: number
  readonly topic: string | undefined
  readonly retain: RetainMark | undefined
  readonly columns: Columns | undefined
}

export function topicAt({ columns, topic }: Run, k: number): string | undefined {
  return columns === undefined ? topic : columns.topics[columns.from + k]
}

export function retainAt({ columns, retain }: Run, k: number): RetainMark | undefined {
  return columns?.marks === undefined ? retain : columns.marks[columns.from + k]
}

export function publisherAt({ columns, publisher }: Run, k: number): PublisherId {
  return columns?.publishers === undefined ? publisher : columns.publishers[columns.from + k]!
}

export function numberAt({ columns, firstN }: Run, k: number): number {
  return columns?.numbers === undefined ? firstN + k : columns.numbers[columns.from + k]!
}

export function timestampAt(run: Run & { readonly firstTimestamp: Timestamp }, k: number): Timestamp {
  const { columns } = run
  return columns?.timestamps === undefined ? run.firstTimestamp + k : columns.timestamps[columns.from + k]!
}

/** False if none of the run's messages has a retain mark. */
export const mayRetain = ({ columns, retain }: Run): boolean =>
  retain !== undefined || columns?.marks !== undefined

/**
 * The exclusive end index of the entries from `from` on that have the same publisher and consecutive sequence numbers.
 */
export function publisherEnd({ columns, count }: Run, from: number): number {
  if (columns?.publishers === undefined) return count
  let end = from + 1
  while (end < count && hasNextNumber(columns, columns.from + end)) end++
  return end
}

/**
 * The end index, at most `to`, of the consecutive entries from `from` that share a publisher, topic and retain flag.
 */
export function uniformEnd({ columns, count }: Run, from: number, to = count): number {
  if (columns === undefined) return to
  let end = from + 1
  while (end < to && continues(columns, columns.from + end)) end++
  return end
}

/** The start index of the consecutive entries up to `k` that share a publisher, topic and retain flag. */
export function uniformStart({ columns }: Run, k: number): number {
  if (columns === undefined) return 0
  let start = k
  while (start > 0 && continues(columns, columns.from + start)) start--
  return start
}

function hasNextNumber({ publishers, numbers }: Columns, at: number): boolean {
  return (
    publishers === undefined ||
    (publishers[at] === publishers[at - 1] && numbers![at] === numbers![at - 1]! + 1)
  )
}

function continues(columns: Columns, at: number): boolean {
  const { topics, marks, timestamps } = columns
  return (
    topics[at] === topics[at - 1] &&
    (marks === undefined || marks[at] === marks[at - 1]) &&
    (timestamps === undefined || timestamps[at] === timestamps[at - 1]! + 1) &&
    hasNextNumber(columns, at)
  )
}

/** Collects the columns of a run. Each column is allocated only once its values differ. */
export class ColumnWriter {
  count = 0
  #topics: (string | undefined)[] | undefined
  #marks: (RetainMark | undefined)[] | undefined
  #publishers: PublisherId[] | undefined
  #numbers: number[] | undefined
  #timestamps: Timestamp[] | undefined

  /** Takes the values of the first entry, which must still be added. */
  constructor(
    readonly publisher: PublisherId,
    readonly firstN: number,
    readonly firstTimestamp: Timestamp,
    private readonly firstTopic: string | undefined,
    private readonly firstRetain: RetainMark | undefined,
  ) {}

  get hasOnePublisher(): boolean {
    return this.#publishers === undefined
  }

  /** The topic that all entries share, or the placeholder `mixedTopic` if topics are stored per entry. */
  get topic(): string | undefined {
    return this.#topics === undefined ? this.firstTopic : mixedTopic
  }

  /** The retain flag that all entries share, or undefined if they differ. */
  get retain(): RetainMark | undefined {
    return this.#marks === undefined ? this.firstRetain : undefined
  }

  /** The per-entry arrays, or undefined if the run's own fields describe all its entries. */
  get columns(): Columns | undefined {
    if (this.#topics === undefined) return undefined
    // Copy the arrays to drop their spare capacity, since they may live as long as the log.
    return {
      from: 0,
      topics: this.#topics.slice(),
      marks: this.#marks?.slice(),
      publishers: this.#publishers?.slice(),
      numbers: this.#numbers?.slice(),
      timestamps: this.#timestamps?.slice(),
    }
  }

  /** Adds `count` consecutive entries with the same publisher, topic and retain flag. */
  add(
    publisher: PublisherId,
    n: number,
    timestamp: Timestamp,
    topic: string | undefined,
    retain: RetainMark | undefined,
    count: number,
  ): void {
    const before = this.count
    if (this.#marks === undefined && retain !== this.firstRetain) this.#marks = same(this.firstRetain, before)
    if (this.#publishers === undefined && (publisher !== this.publisher || n !== this.firstN + before)) {
      this.#publishers = same(this.publisher, before)
      this.#numbers = rising(this.firstN, before)
    }
    if (this.#timestamps === undefined && timestamp !== this.firstTimestamp + before)
      this.#timestamps = rising(this.firstTimestamp, before)
    this.count += count
    if (this.#topics === undefined) {
      if (topic === this.firstTopic && (this.#marks ?? this.#publishers ?? this.#timestamps) === undefined)
        return
      this.#topics = same(this.firstTopic, before)
    }
    for (let k = 0; k < count; k++) {
      this.#topics.push(topic)
      this.#marks?.push(retain)
      this.#publishers?.push(publisher)
      this.#numbers?.push(n + k)
      this.#timestamps?.push(timestamp + k)
    }
  }
}

function same<Value>(value: Value, count: number): Value[] {
  const values: Value[] = []
  for (let k = 0; k < count; k++) values.push(value)
  return values
}

function rising(first: number, count: number): number[] {
  const values: number[] = []
  for (let k = 0; k < count; k++) values.push(first + k)
  return values
}
