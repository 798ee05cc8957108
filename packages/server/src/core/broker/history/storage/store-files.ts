/**
 * Keeps the history's files in a program's own `HistoryStore`, in pages that look like chunks. If the store holds the
 * chunks of an earlier release, they are imported, and the first write removes them.
 */
import { asEpoch } from '@jwp/protocol'
import type { FileChange, FileWrite, HistoryFiles, Moment } from '../segments/files.js'
import { ChunkImport, inBatches } from './chunk-import.js'
import type { Chunk, HistoryStore, HistoryWrite } from '../values/chunk-store.js'

const pageBytes = 16_384
/** No message has such a topic. A file's record is its length. */
const prefix = '$file/'
const batch = { epoch: asEpoch('files'), from: 0, to: 1, firstTimestamp: 1, lastTimestamp: 2 ** 32 }
const state = { format: 2 }

export class StoreFiles implements HistoryFiles {
  readonly moment: Moment = []
  readonly #lengths = new Map<string, number>()
  /** The pages that differ from the store's, by file and number. A page beyond its file's length is to be removed. */
  readonly #changed = new Map<string, Map<number, Uint8Array>>()
  #imported: Pick<HistoryWrite, 'remove' | 'topics'> = { remove: [], topics: [] }

  constructor(readonly store: HistoryStore) {
    this.load()
  }

  get freeBytes(): number {
    return this.store.spareBytes
  }

  get diskBytes(): number | undefined {
    return this.store.diskBytes
  }

  /** Reads the store afresh. */
  load(): void {
    const { store } = this
    this.#lengths.clear()
    this.written()
    const records = [...store.topics()]
    const stored = store.state() as object | undefined
    if (stored === undefined || 'format' in stored) {
      for (const [topic, [length = 0]] of records) this.#lengths.set(topic.slice(prefix.length), length)
      return
    }
    const remove = records.flatMap(([topic]) => [...store.ofTopic(topic, 0)])
    const chunks = new ChunkImport(this)
    for (const each of inBatches(remove.map((chunk) => [chunk, this.#contentOf(chunk)] as const)))
      chunks.add(each)
    this.#apply(chunks.finish(records, stored))
    this.#imported = { remove, topics: records.map(([topic]) => [topic, undefined]) }
  }

  list(): ReadonlyMap<string, number> {
    return this.#lengths
  }

  read(name: string, offset: number, length: number): Uint8Array {
    const bytes = new Uint8Array(Math.max(0, Math.min(length, (this.#lengths.get(name) ?? 0) - offset)))
    for (const [page, at, from, to] of pagesIn(offset, offset + bytes.length))
      bytes.set(this.#page(name, page)?.subarray(from, to) ?? [], at)
    return bytes
  }

  pathOf(name: string): string {
    return name
  }

  downtimeSince(): number {
    return this.store.downtimeMs
  }

  /** Begins a write, which `written` ends. The store makes all its stages durable at once. */
  translate(write: FileWrite): HistoryWrite {
    this.#apply(write)
    const [remove, topics] = [[...this.#imported.remove], [...this.#imported.topics]]
    const add: HistoryWrite['add'][number][] = []
    for (const [name, pages] of this.#changed) {
      const size = this.#lengths.get(name)
      topics.push([prefix + name, size === undefined ? undefined : [size]])
      for (const [page, bytes] of pages) {
        const [key, length] = [page + 1, Math.min(pageBytes, (size ?? 0) - page * pageBytes)]
        const position = { first: key, last: key, firstTimestamp: key, lastTimestamp: key }
        const stored = this.#stored(name, page)
        if (stored !== undefined) remove.push(stored)
        if (length > 0)
          add.push([{ topic: prefix + name, batch, ...position, count: 1, length }, bytes.slice(0, length)])
      }
    }
    return { remove, add, topics, state }
  }

  written(): void {
    this.#changed.clear()
    this.#imported = { remove: [], topics: [] }
  }

  #apply(write: FileWrite): void {
    for (const change of write.flat()) this.#change(change)
  }

  #change(change: FileChange): void {
    const { name } = change
    const size = this.#lengths.get(name)
    const zero = (start: number, end: number): void => {
      for (const [page, , from, to] of pagesIn(start, Math.min(end, size ?? 0)))
        this.#edit(name, page).fill(0, from, to)
    }
    if (change.does === 'write') {
      const { offset, bytes } = change
      for (const [page, at, from, to] of pagesIn(offset, offset + bytes.length))
        this.#edit(name, page).set(bytes.subarray(at, at + to - from), from)
      this.#lengths.set(name, Math.max(size ?? 0, offset + bytes.length))
    } else if (change.does === 'erase') for (const range of change.ranges) zero(...range)
    else if (size !== undefined) {
      zero(change.does === 'truncate' ? change.length : 0, size)
      if (change.does === 'truncate') this.#lengths.set(name, Math.min(size, change.length))
      else this.#lengths.delete(name)
      if (!this.#changed.has(name)) this.#changed.set(name, new Map())
    }
  }

  #edit(name: string, page: number): Uint8Array {
    const pages = this.#changed.get(name) ?? this.#changed.set(name, new Map()).get(name)!
    if (!pages.has(page)) {
      const bytes = new Uint8Array(pageBytes)
      bytes.set(this.#page(name, page) ?? [])
      pages.set(page, bytes)
    }
    return pages.get(page)!
  }

  #page(name: string, page: number): Uint8Array | undefined {
    const changed = this.#changed.get(name)?.get(page)
    const chunk = changed === undefined ? this.#stored(name, page) : undefined
    return chunk === undefined ? changed : this.#contentOf(chunk)
  }

  #stored(name: string, page: number): Chunk | undefined {
    const [chunk] = this.store.ofTopic(prefix + name, page + 1)
    return chunk?.lastTimestamp === page + 1 ? chunk : undefined
  }

  #contentOf(chunk: Chunk): Uint8Array | undefined {
    const content = this.store.read(chunk)
    return typeof content === 'string' ? undefined : content
  }
}

/** Splits a range of a file at page boundaries: the page, the offset in the range, and the bounds in the page. */
function* pagesIn(
  start: number,
  end: number,
): Generator<[page: number, at: number, from: number, to: number]> {
  for (let offset = start; offset < end;) {
    const [page, from] = [Math.floor(offset / pageBytes), offset % pageBytes]
    const to = Math.min(pageBytes, from + end - offset)
    yield [page, offset - start, from, to]
    offset += to - from
  }
}
