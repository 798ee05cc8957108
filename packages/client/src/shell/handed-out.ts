/**
 * The items that have left a queue, until they and all earlier ones are handled. Several loops may share a queue, and
 * one that finishes its item must not confirm an earlier item that another is still working on.
 */

interface Entry<Item> {
  readonly item: Item
  state: 'held' | 'put back' | 'handled'
  reader: object
}

export class HandedOut<Item> {
  /** Oldest first. The first is never handled. */
  #entries: Entry<Item>[] = []

  /** @param onHandled called, in order, with an item up to which all are handled */
  constructor(private readonly onHandled: (item: Item) => void) {}

  /** Whether a reader is working on an item. */
  get isHeld(): boolean {
    return this.#entries.some(({ state }) => state === 'held')
  }

  oldestOf(isMeant: (item: Item) => boolean): Item | undefined {
    return this.#entries.find(({ item }) => isMeant(item))?.item
  }

  add(item: Item, reader: object): void {
    this.#entries.push({ item, reader, state: 'held' })
  }

  /** Gives the reader the oldest item that was put back, if there is one. */
  takeAgain(reader: object): Item | undefined {
    const entry = this.#entries.find(({ state }) => state === 'put back')
    if (entry === undefined) return undefined
    entry.state = 'held'
    entry.reader = reader
    return entry.item
  }

  /** @param reader undefined for all readers */
  putBack(reader: object | undefined): void {
    for (const entry of this.#entries)
      if (entry.state === 'held' && (reader === undefined || entry.reader === reader))
        entry.state = 'put back'
  }

  /** Removes and returns the items that were put back. */
  drop(): Item[] {
    const dropped = this.#entries.filter(({ state }) => state === 'put back')
    this.#entries = this.#entries.filter(({ state }) => state === 'held')
    return dropped.map(({ item }) => item)
  }

  settle(reader: object): void {
    const entries = this.#entries
    for (const entry of entries)
      if (entry.state === 'held' && entry.reader === reader) entry.state = 'handled'
    while (entries[0]?.state === 'handled') this.onHandled(entries.shift()!.item)
    // The last of a run of handled items stands for the run, so the list does not grow behind a slow reader.
    for (let k = entries.length - 1; k > 0; k--)
      if (entries[k]!.state === 'handled' && entries[k - 1]!.state === 'handled') entries.splice(k - 1, 1)
  }
}
