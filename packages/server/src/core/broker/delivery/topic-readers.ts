/**
 * Which clients take which topics. Filters form a tree by their levels, so finding those that match a topic costs by the
 * topic's length, not by the number of clients; and what was found is kept until a filter comes or goes that concerns it.
 */
import { isExactFilter, isReservedTopic, type ClientId } from '@jwp/protocol'

/** The clients of one filter. The same object as long as it has any. */
export type Readers = ReadonlySet<ClientId>

interface Level {
  /**
   * Levels between the name under which it stands and what it holds, where nothing branches off: a search costs by the
   * number of filters that may match, and not by their levels as well. `#` is never among them.
   */
  between: readonly string[]
  readonly next: Map<string, Level>
  /** Of the filter that ends here. */
  readers: Set<ClientId> | undefined
}

/** Topics whose readers are remembered. Raise: more memory, fewer searches where there are more topics than this. */
const maxRemembered = 65_536

const nobody: readonly Readers[] = []

export class TopicReaders {
  readonly #root: Level = { between: [], next: new Map(), readers: undefined }
  readonly #filters = new Map<ClientId, Set<string>>()
  readonly #found = new Map<string, readonly Readers[]>()

  /** The readers of each filter that matches. A client may be among them several times. */
  of(topic: string): readonly Readers[] {
    if (this.#filters.size === 0) return nobody
    let found = this.#found.get(topic)
    if (found !== undefined) return found
    found = readersIn(this.#root, topic.split('/'), isReservedTopic(topic))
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
      if (own.delete(filter) && removeFrom(this.#root, filter.split('/'), 0, client)) this.#changed(filter)
    }
    if (own.size === 0) this.#filters.delete(client)
  }

  /** All of its filters. */
  forget(client: ClientId): void {
    this.remove(client, this.filtersOf(client))
  }

  #readersOf(filter: string): Set<ClientId> {
    const levels = filter.split('/')
    let at = this.#root
    for (let k = 0; k < levels.length; k += 1 + at.between.length) at = levelBelow(at, levels, k)
    if (at.readers !== undefined) return at.readers
    this.#changed(filter)
    return (at.readers = new Set())
  }

  /** This filter has come, or gone. */
  #changed(filter: string): void {
    if (isExactFilter(filter)) this.#found.delete(filter)
    else this.#found.clear()
  }
}

/** Where a filter goes on from its level `k`: what is missing is made, and what goes on differently branches off. */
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
    // It stands for the level before it as well.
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

/** What is empty then goes as well. @returns whether the filter has no readers any more */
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
