/** A `HistoryStore` in memory, for programs that drive `ServerCore`. */
import type { Epoch, LogIndex, Timestamp } from '@jwp/protocol'
import { firstWhere } from '../../common/first-where.js'
import type { Chunk, HistoryStore, HistoryWrite, TopicRecord } from '../values/chunk-store.js'

interface StoredBatch {
  readonly to: LogIndex
  readonly chunks: Set<Chunk>
}

export class MemoryHistoryStore implements HistoryStore {
  readonly spareBytes = Infinity
  readonly downtimeMs = 0
  #state: unknown
  readonly #topics = new Map<string, TopicRecord>()
  readonly #byTopic = new Map<string, Chunk[]>()
  readonly #byEpoch = new Map<Epoch, StoredBatch[]>()
  readonly #contents = new Map<Chunk, Uint8Array>()

  state(): unknown {
    return this.#state
  }

  topics(): Iterable<readonly [string, TopicRecord]> {
    return this.#topics
  }

  ofTopic(topic: string, timestamp: Timestamp, isBackward = false): Iterable<Chunk> {
    return walk(this.#byTopic.get(topic) ?? [], ({ lastTimestamp }) => lastTimestamp, timestamp, isBackward)
  }

  *ofEpoch(epoch: Epoch, to: LogIndex, isBackward = false): Generator<Chunk> {
    for (const { chunks } of walk(this.#byEpoch.get(epoch) ?? [], (batch) => batch.to, to, isBackward))
      yield* chunks
  }

  read(chunk: Chunk): Uint8Array | 'damaged' | 'removed' {
    return this.#contents.get(chunk) ?? this.#contents.get(this.#stored(chunk) ?? chunk) ?? 'removed'
  }

  /** Every chunk with its content. Later writes do not change the result. */
  contents(): HistoryWrite['add'] {
    return [...this.#contents]
  }

  write({ remove, add, topics, state }: HistoryWrite): void {
    for (const chunk of remove) this.#remove(this.#stored(chunk))
    for (const [chunk, content] of add) this.#add(chunk, content)
    for (const [topic, record] of topics)
      if (record === undefined) this.#topics.delete(topic)
      else this.#topics.set(topic, record)
    this.#state = state
  }

  #stored({ topic, lastTimestamp, batch }: Chunk): Chunk | undefined {
    for (const chunk of this.ofTopic(topic, lastTimestamp)) {
      if (chunk.lastTimestamp > lastTimestamp) return undefined
      if (chunk.batch.epoch === batch.epoch) return chunk
    }
    return undefined
  }

  #add(chunk: Chunk, content: Uint8Array): void {
    const { epoch, to } = chunk.batch
    // Copy content that is a view of a larger buffer, or a fetched chunk would keep its whole network frame in memory.
    this.#contents.set(chunk, content.length < content.buffer.byteLength ? new Uint8Array(content) : content)
    const chunks = listIn(this.#byTopic, chunk.topic)
    const position = firstWhere(chunks, ({ lastTimestamp }) => lastTimestamp > chunk.lastTimestamp)
    chunks.splice(position, 0, chunk)
    const batches = listIn(this.#byEpoch, epoch)
    const at = firstWhere(batches, (batch) => batch.to >= to)
    if (batches[at]?.to !== to) batches.splice(at, 0, { to, chunks: new Set() })
    batches[at]!.chunks.add(chunk)
  }

  #remove(chunk: Chunk | undefined): void {
    if (chunk === undefined) return
    const { epoch, to } = chunk.batch
    this.#contents.delete(chunk)
    removeAt(this.#byTopic, chunk.topic, this.#byTopic.get(chunk.topic)!.indexOf(chunk))
    const batches = this.#byEpoch.get(epoch)!
    const at = firstWhere(batches, (batch) => batch.to >= to)
    batches[at]!.chunks.delete(chunk)
    if (batches[at]!.chunks.size === 0) removeAt(this.#byEpoch, epoch, at)
  }
}

function* walk<Item>(
  items: readonly Item[],
  keyOf: (item: Item) => number,
  from: number,
  isBackward: boolean,
): Generator<Item> {
  if (isBackward)
    for (let k = firstWhere(items, (item) => keyOf(item) > from) - 1; k >= 0; k--) yield items[k]!
  else for (let k = firstWhere(items, (item) => keyOf(item) >= from); k < items.length; k++) yield items[k]!
}

function listIn<Key, Item>(lists: Map<Key, Item[]>, key: Key): Item[] {
  let list = lists.get(key)
  if (list === undefined) lists.set(key, (list = []))
  return list
}

function removeAt<Key>(lists: Map<Key, unknown[]>, key: Key, at: number): void {
  const list = lists.get(key)!
  list.splice(at, 1)
  if (list.length === 0) lists.delete(key)
}
