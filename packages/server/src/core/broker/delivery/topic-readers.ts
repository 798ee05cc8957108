/**
 * The subscription index: a map of exact filters and a trie of those with wildcards, so a lookup depends on the topic's
 * length, not on the number of clients. Results from the trie are cached until a matching filter is added or removed.
 */
import { isExactFilter, isReservedTopic, type ClientId } from '@jwp/protocol'

/** The subscribers of one filter. The object keeps its identity while it is not empty. */
export type Readers = ReadonlySet<ClientId>

interface Level {
  /** Path compression: the levels without a branch between this node's key and its content. Never contains `#`. */
  between: readonly string[]
  readonly next: Map<string, Level>
  /** Of the filter that ends here. */
  readers: Set<ClientId> | undefined
}

/** Size of the lookup cache, in topics. */
const maxRemembered = 65_536

const nobody: readonly Readers[] = []

export class TopicReaders {
  readonly #root: Level = { between: [], next: new Map(), readers: undefined }
  /** Each value has the shape of a result. */
  readonly #exact = new Map<string, readonly [Set<ClientId>]>()
  readonly #filters = new Map<ClientId, Set<string>>()
  readonly #found = new Map<string, readonly Readers[]>()

  /** The subscribers of each matching filter. A client may be in several sets. */
  of(topic: string): readonly Readers[] {
    if (this.#root.next.size === 0) return this.#exact.get(topic) ?? nobody
    let found = this.#found.get(topic)
    if (found !== undefined) return found
    found = readersIn(this.#root, topic.split('/'), isReservedTopic(topic))
    const exact = this.#exact.get(topic)
    if (exact !== undefined) found = found === nobody ? exact : [...found, ...exact]
    if (this.#found.size >= maxRemembered) this.#found.clear()
    this.#found.set(topic, found)
    return found
  }

  filtersOf(client: ClientId): ReadonlySet<string> {
    return this.#filters.get(client) ?? new Set()
  }

  add(client: ClientId, filters: Iterable<string>): void {
    for (const filter of filters) {
      const own = this.#filters.get(client)
      if (own === undefined) this.#filters.set(client, new Set([filter]))
      else own.add(filter)
      this.#readersOf(filter).add(client)
    }
  }

  remove(client: ClientId, filters: Iterable<string>): void {
    const own = this.#filters.get(client)
    if (own === undefined) return
    for (const filter of [...filters]) {
      if (own.delete(filter) && this.#leave(filter, client)) this.#changed(filter)
    }
    if (own.size === 0) this.#filters.delete(client)
  }

  forget(client: ClientId): void {
    this.remove(client, this.filtersOf(client))
  }

  /** @returns whether the filter has no subscribers left */
  #leave(filter: string, client: ClientId): boolean {
    const readers = this.#exact.get(filter)?.[0]
    if (readers === undefined) return removeFrom(this.#root, filter.split('/'), 0, client)
    readers.delete(client)
    return readers.size === 0 && this.#exact.delete(filter)
  }

  #readersOf(filter: string): Set<ClientId> {
    if (isExactFilter(filter)) {
      if (!this.#exact.has(filter)) {
        this.#exact.set(filter, [new Set()])
        this.#changed(filter)
      }
      return this.#exact.get(filter)![0]
    }
    const levels = filter.split('/')
    let at = this.#root
    for (let k = 0; k < levels.length; k += 1 + at.between.length) at = levelBelow(at, levels, k)
    if (at.readers !== undefined) return at.readers
    this.#changed(filter)
    return (at.readers = new Set())
  }

  /** Invalidates the cache for a filter that was added or removed. */
  #changed(filter: string): void {
    if (isExactFilter(filter)) this.#found.delete(filter)
    else this.#found.clear()
  }
}

/** Descends from the filter's level `k`, creating or splitting nodes as needed. */
function levelBelow({ next }: Level, levels: readonly string[], k: number): Level {
  const name = levels[k]!
  const rest = levels.slice(k + 1, levels.at(-1) === '#' ? -1 : undefined)
  const known = next.get(name)
  if (known === undefined) {
    const made = { between: rest, next: new Map<string, Level>(), readers: undefined }
    next.set(name, made)
    return made
  }
  const { between } = known
  const parting = between.findIndex((each, i) => each !== rest[i])
  if (parting === -1) return known
  const before = {
    between: between.slice(0, parting),
    next: new Map([[between[parting]!, known]]),
    readers: undefined,
  }
  known.between = between.slice(parting + 1)
  next.set(name, before)
  return before
}

function readersIn(root: Level, levels: readonly string[], isReserved: boolean): readonly Readers[] {
  const found: Readers[] = []
  const open: [Level, number][] = [[root, 0]]
  for (let top = open.pop(); top !== undefined; top = open.pop()) {
    const [{ next, readers }, k] = top
    const takesWildcards = k > 0 || !isReserved
    // `#` also matches the parent level.
    const rest = takesWildcards ? next.get('#') : undefined
    if (rest?.readers !== undefined) found.push(rest.readers)
    if (k === levels.length) {
      if (readers !== undefined) found.push(readers)
      continue
    }
    for (const below of [next.get(levels[k]!), takesWildcards ? next.get('+') : undefined])
      if (below !== undefined && matchesFrom(below.between, levels, k + 1))
        open.push([below, k + 1 + below.between.length])
  }
  return found.length === 0 ? nobody : found
}

function matchesFrom(between: readonly string[], levels: readonly string[], from: number): boolean {
  if (from + between.length > levels.length) return false
  for (let k = between.length - 1; k >= 0; k--)
    if (between[k] !== '+' && between[k] !== levels[from + k]) return false
  return true
}

/** Prunes empty nodes. @returns whether the filter has no subscribers left */
function removeFrom(level: Level, levels: readonly string[], k: number, client: ClientId): boolean {
  if (k === levels.length) {
    level.readers!.delete(client)
    if (level.readers!.size > 0) return false
    level.readers = undefined
    return true
  }
  const name = levels[k]!
  const next = level.next.get(name)!
  const isGone = removeFrom(next, levels, k + 1 + next.between.length, client)
  if (next.readers === undefined && next.next.size === 0) level.next.delete(name)
  return isGone
}
