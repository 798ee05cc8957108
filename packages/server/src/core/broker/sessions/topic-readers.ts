/**
 * The subscription index: a map of exact filters and a trie of those with wildcards, so a lookup depends on the topic's
 * length, not on the number of clients. Results from the trie are cached until a matching filter is added or removed.
 */
import { isExactFilter, type ClientId } from '@jwp/protocol'
import { TopicTree } from '../common/topic-tree.js'

/** The subscribers of one filter. The object keeps its identity while it is not empty. */
export type Readers = ReadonlySet<ClientId>

/** Size of the lookup cache, in bytes: about 65,000 topics of usual length. */
const maxRememberedBytes = 10_485_760
const rememberedBytes = 100

const noReaders: readonly Readers[] = []

export class TopicReaders {
  readonly #wildcards = new TopicTree<Readers>()
  /** By filter. Each value has the shape of a result. */
  readonly #readers = new Map<string, readonly [Set<ClientId>]>()
  readonly #filters = new Map<ClientId, Set<string>>()
  readonly #found = new Map<string, readonly Readers[]>()
  #foundBytes = 0

  /** @param onChanged a client has gained or lost a filter */
  constructor(private readonly onChanged?: (client: ClientId, filter: string, sign: 1 | -1) => void) {}

  /** The subscribers of each matching filter. A client may be in several sets. */
  of(topic: string): readonly Readers[] {
    if (this.#wildcards.isEmpty) return this.#readers.get(topic) ?? noReaders
    let found = this.#found.get(topic)
    if (found !== undefined) return found
    const exact = this.#readers.get(topic) ?? noReaders
    found = this.#wildcards.matchedBy(topic)
    found = found.length === 0 ? exact : [...found, ...exact]
    if (this.#foundBytes >= maxRememberedBytes) this.#forgetFound()
    this.#foundBytes += rememberedBytes + 2 * topic.length + 8 * found.length
    this.#found.set(topic, found)
    return found
  }

  filtersOf(client: ClientId): ReadonlySet<string> {
    return this.#filters.get(client) ?? new Set()
  }

  add(client: ClientId, filters: Iterable<string>): void {
    for (const filter of filters) {
      const own = this.#filters.get(client) ?? this.#filters.set(client, new Set()).get(client)!
      if (own.has(filter)) continue
      own.add(filter)
      if (!this.#readers.has(filter)) this.#set(filter, new Set())
      this.#readers.get(filter)![0].add(client)
      this.onChanged?.(client, filter, 1)
    }
  }

  remove(client: ClientId, filters: Iterable<string>): void {
    const own = this.#filters.get(client)
    if (own === undefined) return
    for (const filter of [...filters]) {
      if (!own.delete(filter)) continue
      const [readers] = this.#readers.get(filter)!
      readers.delete(client)
      if (readers.size === 0) this.#set(filter, undefined)
      this.onChanged?.(client, filter, -1)
    }
    if (own.size === 0) this.#filters.delete(client)
  }

  forget(client: ClientId): void {
    this.remove(client, this.filtersOf(client))
  }

  /** Adds a filter, or removes it. */
  #set(filter: string, readers: Set<ClientId> | undefined): void {
    if (readers === undefined) this.#readers.delete(filter)
    else this.#readers.set(filter, [readers])
    if (isExactFilter(filter)) return void this.#found.delete(filter)
    if (readers === undefined) this.#wildcards.delete(filter)
    else this.#wildcards.set(filter, readers)
    this.#forgetFound()
  }

  #forgetFound(): void {
    this.#found.clear()
    this.#foundBytes = 0
  }
}
