/** One projection's table in a data folder, in the layout that the projection declares. */
import type { StoredBase, StoredTable } from '@jwp/server/core'
import type { Database } from 'lmdb'
import { decodeRecord, encodeRecord } from './record.js'

export class ProjectionStore {
  readonly table: StoredTable
  readonly #database: Database<Buffer, string | number>
  /** Of a sequence: the number under which each key's record is stored. */
  readonly #numbers = new Map<string, number>()
  #lastNumber = 0

  constructor(table: StoredTable, database: Database<Buffer, string | number>) {
    this.table = table
    this.#database = database
  }

  /**
   * Called once, before the first write.
   * @throws DamagedData or MalformedMessage
   */
  read(): Partial<StoredBase> {
    const { table } = this
    const range = table.layout === 'value' ? { start: table.name, end: table.name, inclusiveEnd: true } : {}
    const records = [...this.#database.getRange(range)].map(({ key, value }) => {
      const what = table.label === undefined ? `${key}` : `${table.label} ${key}`
      return [`${key}`, table.check(decodeRecord(value, what), `${key}`)] as const
    })
    const rows = table.fromRecords(records)
    if (table.layout === 'sequence') {
      let k = 0
      for (const [key] of table.toRecords(rows as StoredBase))
        this.#numbers.set(key, (this.#lastNumber = Number(records[k++]![0])))
    }
    return rows
  }

  /** Before all records are written anew. A single value is overwritten instead. */
  clear(): void {
    if (this.table.layout !== 'value') void this.#database.clearAsync()
    this.#numbers.clear()
    this.#lastNumber = 0
  }

  /** An undefined value deletes the record. */
  write(key: string, value: unknown): void {
    if (this.table.layout !== 'sequence') return this.#put(key, value)
    const number = this.#numbers.get(key)
    if (value === undefined && number !== undefined) {
      this.#numbers.delete(key)
      this.#put(number, undefined)
    } else if (value !== undefined && number === undefined) {
      this.#numbers.set(key, ++this.#lastNumber)
      this.#put(this.#lastNumber, value)
    }
  }

  #put(key: string | number, value: unknown): void {
    if (value === undefined) void this.#database.remove(key)
    else void this.#database.put(key, encodeRecord(value))
  }
}
