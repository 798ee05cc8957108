/** The LMDB tables of the history index, with checksummed rows. */
import type { Database, RootDatabase, Transaction } from 'lmdb'
import { openEnvironment, reasonOf, type TablesOptions } from '../environment.js'
import { DamagedData } from '../record.js'
import { seal, unseal } from './rows.js'

export const tableNames = [
  'facts',
  'epochs',
  'segments',
  'topics',
  'extents',
  'by-topic',
  'by-epoch',
] as const
export type TableName = (typeof tableNames)[number]

/** Without content, it deletes the row. */
export type RowChange = readonly [table: TableName, key: Buffer, content?: Uint8Array | undefined]

export interface KeyRange {
  /** Inclusive. */
  readonly start?: Buffer
  /** Exclusive. */
  readonly end?: Buffer
  readonly reverse?: boolean
}

type Row = readonly [key: Buffer, content: Buffer]

const outOfOrder = (): Error => new DamagedData('its rows are out of order')

const firstPageRows = 2
const maxPageRows = 256

export class IndexTables {
  readonly root: RootDatabase
  readonly tables: Readonly<Record<TableName, Database<Buffer, Buffer>>>
  /** Called with the error of a failed read, before it is thrown. */
  onDamage: (error: Error) => void = () => undefined

  /** Set in a snapshot. */
  readonly #at: { readonly transaction?: Transaction }
  #isReleased = false

  private constructor(root: RootDatabase, tables: IndexTables['tables'], transaction?: Transaction) {
    this.root = root
    this.tables = tables
    this.#at = transaction === undefined ? {} : { transaction }
  }

  static async open(folder: string, options: TablesOptions): Promise<IndexTables> {
    const root = await openEnvironment(folder, options)
    try {
      const binary = { encoding: 'binary', keyEncoding: 'binary' } as const
      const tables = tableNames.map((name) => [name, root.openDB<Buffer, Buffer>(name, binary)])
      return new IndexTables(root, Object.fromEntries(tables) as IndexTables['tables'])
    } catch (error) {
      await root.close()
      throw error
    }
  }

  /** A view that later commits do not change. It must be released. */
  snapshot(): IndexTables {
    return new IndexTables(this.root, this.tables, this.root.useReadTransaction())
  }

  release(): void {
    this.#isReleased = true
    this.#at.transaction?.done()
  }

  get(table: TableName, key: Buffer): Buffer | undefined {
    return this.#reading(() => {
      const value = this.tables[table].get(key, this.#at)
      return value && unseal(key, value)
    })
  }

  /** Fetches growing pages, and holds no cursor between them: the caller may abandon the iterator. */
  *rows(table: TableName, range: KeyRange = {}): Generator<Row> {
    let last: Buffer | undefined
    for (let limit = firstPageRows; ; limit = Math.min(4 * limit, maxPageRows)) {
      const page = this.#page(table, last === undefined ? range : { ...range, start: last }, limit)
      const isLastPage = page.length < limit
      if (last !== undefined && page[0]?.[0].equals(last) === true) page.shift()
      yield* page
      if (isLastPage) return
      last = page.at(-1)![0]
    }
  }

  /** One transaction, which LMDB's own thread applies. */
  async commit(changes: readonly RowChange[]): Promise<void> {
    // Everything that can throw comes first: a batch cannot be aborted.
    const values = changes.map(([, key, content]) => content && seal(key, content))
    try {
      await this.root.batch(() => {
        changes.forEach(([table, key], k) => {
          const value = values[k]
          void (value === undefined ? this.tables[table].remove(key) : this.tables[table].put(key, value))
        })
      })
    } catch (error) {
      throw await reasonOf(error)
    }
    this.root.resetReadTxn()
  }

  /** Also verifies the row on each side of the range: a corrupt key would otherwise drop out of it unnoticed. */
  #page(table: TableName, { start, end, reverse = false }: KeyRange, limit: number): Row[] {
    const sign = reverse ? -1 : 1
    const from = { ...this.#at, ...(start && { start }) }
    return this.#reading(() => {
      const page: Row[] = []
      for (const { key, value } of this.tables[table].getRange({ ...from, reverse, limit })) {
        const content = unseal(key, value)
        if (start !== undefined && sign * key.compare(start) < 0) throw outOfOrder()
        if (end !== undefined && sign * key.compare(end) >= 0) break
        page.push([key, content])
      }
      if (start === undefined || page[0]?.[0].equals(start) === true) return page
      for (const { key, value } of this.tables[table].getRange({ ...from, reverse: !reverse, limit: 1 })) {
        unseal(key, value)
        if (sign * key.compare(start) > 0) throw outOfOrder()
      }
      return page
    })
  }

  #reading<Result>(read: () => Result): Result {
    if (this.#isReleased) throw new Error('the snapshot was released')
    try {
      return read()
    } catch (error) {
      this.onDamage(error as Error)
      throw error
    }
  }
}
