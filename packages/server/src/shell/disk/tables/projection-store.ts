/**
 * Persists one table of state derived from the log (a projection) in LMDB, in the key layout that the table declares.
 */
import type { StoredBase, StoredTable } from '@jwp/server/core'
import type { Database, RangeOptions } from 'lmdb'
import { decodeRecord, encodeRecord } from '../records/record.js'
import type { TableDigests } from './table-digests.js'

export class ProjectionStore {
  /** For the layout `sequence`: the number under which each key's record is stored. */
  readonly #numbers = new Map<string, number>()
  #lastNumber = 0
  /** For the layout `records`: the key prefix in the shared database, and the keys that are stored. */
  readonly #prefix: string
  readonly #keys = new Set<string>()

  constructor(
    readonly table: StoredTable,
    private readonly database: Database<Buffer, string | number>,
    private readonly digests: TableDigests,
  ) {
    this.#prefix = table.layout === 'records' ? `${table.name}/` : ''
  }

  /**
   * Called once, before the first write.
   * @throws DamagedData or MalformedMessage
   */
  read(): Partial<StoredBase> {
    const { table } = this
    const records = [...this.database.getRange(this.#range)].map(({ key: stored, value }) => {
      const key = `${stored}`.slice(this.#prefix.length)
      if (table.layout === 'records') this.#keys.add(key)
      const what = table.label === undefined ? key : `${table.label} ${key}`
      return [key, table.check(decodeRecord(value, what), key)] as const
    })
    const rows = table.fromRecords(records)
    if (table.layout === 'sequence') {
      let k = 0
      for (const [key] of table.toRecords(rows as StoredBase))
        this.#numbers.set(key, (this.#lastNumber = Number(records[k++]![0])))
    }
    return rows
  }

  /**
   * Deletes all records before they are rewritten. A table with a single value is simply overwritten.
   * @returns the keys that the caller must delete one by one, because the table shares its database
   */
  clear(): Iterable<string> {
    if (this.table.layout === 'map' || this.table.layout === 'sequence') this.digests.clear(this.database)
    this.#numbers.clear()
    this.#lastNumber = 0
    return this.#keys
  }

  /** An undefined value deletes the record. @returns the number of bytes written */
  write(key: string, value: unknown): number {
    if (this.table.layout === 'records') this.#keys[value === undefined ? 'delete' : 'add'](key)
    if (this.table.layout !== 'sequence') return this.#put(this.#prefix + key, value)
    const number = this.#numbers.get(key)
    if (value === undefined && number !== undefined) {
      this.#numbers.delete(key)
      return this.#put(number, undefined)
    }
    if (value === undefined || number !== undefined) return 0
    this.#numbers.set(key, ++this.#lastNumber)
    return this.#put(this.#lastNumber, value)
  }

  get #range(): RangeOptions {
    const { layout, name } = this.table
    if (layout === 'value') return { start: name, end: name, inclusiveEnd: true }
    // This range covers exactly the keys that start with `name/`, because `0` follows `/` in ASCII.
    return layout === 'records' ? { start: this.#prefix, end: `${name}0` } : {}
  }

  #put(key: string | number, value: unknown): number {
    const bytes = value === undefined ? undefined : encodeRecord(value)
    if (bytes === undefined) this.digests.remove(this.database, key)
    else this.digests.put(this.database, key, bytes)
    return bytes?.length ?? 0
  }
}
