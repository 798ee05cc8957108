/** Keyset paging. A page continues after the last key of the one before, so it is stable while items come and go. */

/** The value to sort by, and a name that no other item has. */
export type SortKey = readonly [value: string | number, name: string]

export interface PageRequest<Sort extends string = string> {
  readonly sort: Sort
  readonly isDescending: boolean
  readonly limit: number
  readonly after?: SortKey | undefined
}

export interface Page<Item> {
  readonly entries: readonly (readonly [SortKey, Item])[]
  /** The number of items on all pages. */
  readonly total: number
  readonly hasMore: boolean
}

/** Collects one page from items in any order, in memory for two pages. */
export class PageCollector<Item> {
  #entries: (readonly [SortKey, Item])[] = []
  #total = 0
  /** The last key on the page, set once items have been dropped. No later key can be on the page. */
  #last: SortKey | undefined

  constructor(private readonly request: Omit<PageRequest, 'sort'>) {}

  /** Whether an item with this key can still be on the page. */
  admits(key: SortKey): boolean {
    const { after } = this.request
    if (after !== undefined && this.#compare(key, after) <= 0) return false
    return this.#last === undefined || this.#compare(key, this.#last) <= 0
  }

  /**
   * Whether every item with this sort value and name prefix comes after the end of the page. Unlike `admits`, this
   * needs no key to be allocated.
   */
  isBeyond(value: SortKey[0], name: string): boolean {
    const last = this.#last
    if (last === undefined) return false
    return value === last[0] ? name > last[1] : value < last[0] === this.request.isDescending
  }

  add(key: SortKey, item: Item): void {
    this.#total++
    if (this.admits(key) && this.#entries.push([key, item]) > 2 * this.request.limit) this.#trim()
  }

  get page(): Page<Item> {
    this.#trim()
    return { entries: this.#entries, total: this.#total, hasMore: this.#last !== undefined }
  }

  #trim(): void {
    const { limit } = this.request
    // Remove duplicates: a table that changes during a query can yield an item twice.
    const sorted = this.#entries
      .sort(([a], [b]) => this.#compare(a, b))
      .filter(([key], k, all) => k === 0 || this.#compare(key, all[k - 1]![0]) !== 0)
    this.#entries = sorted.slice(0, limit)
    if (sorted.length > limit) this.#last = sorted[limit - 1]![0]
  }

  #compare([a, aName]: SortKey, [b, bName]: SortKey): number {
    if (a !== b) return a < b === this.request.isDescending ? 1 : -1
    return aName === bName ? 0 : aName < bName ? -1 : 1
  }
}

/** Merges several servers' answers to the same page request. */
export function mergePages<Item>(request: PageRequest, pages: readonly Page<Item>[]): Page<Item> {
  const collector = new PageCollector<Item>(request)
  for (const { entries } of pages) for (const [key, item] of entries) collector.add(key, item)
  const { entries, hasMore } = collector.page
  const total = pages.reduce((sum, page) => sum + page.total, 0)
  return { entries, total, hasMore: hasMore || pages.some((page) => page.hasMore) }
}
