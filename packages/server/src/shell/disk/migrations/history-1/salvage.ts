/** Recovers the readable rows of a corrupt history index. Every row that cannot be derived is stored twice. */
import { setImmediate } from 'node:timers/promises'
import type { LmdbPages, Tree } from '../../lmdb/lmdb-pages.js'
import { DamagedData } from '../../records/record.js'
import { segmentSizeIn } from './chunk-index.js'
import {
  sparedTables,
  spareKey,
  writtenKey,
  type Row,
  type RowChange,
  type TableName,
} from './index-tables.js'
import { unseal } from './rows.js'

const pagesAtOnce = 32

interface Survey {
  readonly isSound: boolean
  /** The transaction that last wrote to the table. */
  readonly txnId: number
}

export class Salvage {
  readonly #file: LmdbPages
  readonly #trees: ReadonlyMap<string, Tree>

  /** @param directory the page that lists the tables */
  constructor(file: LmdbPages, directory: number | undefined) {
    this.#file = file
    this.#trees = file.tablesIn(directory)
  }

  /** All rows of the tables that have a spare copy. @throws DamagedData if both copies of one are lost */
  async sparedRows(): Promise<RowChange[]> {
    const spare = await this.#load('spare')
    const facts = await this.#load('facts')
    const written = facts.rows.get(writtenKey.toString('latin1'))
    const spareWritten = spare.rows.get(spareKey('facts', writtenKey).toString('latin1'))
    const isOutdated =
      written !== undefined && spareWritten?.equals(written) === false && facts.txnId >= spare.txnId
    const changes: RowChange[] = []
    for (const table of sparedTables) {
      const prefix = spareKey(table, Buffer.alloc(0)).toString('latin1')
      const copies = [...(isOutdated ? [] : spare.rows)]
        .filter(([key]) => key.startsWith(prefix))
        .map(([key, content]) => [key.slice(prefix.length), content] as const)
      let rows = new Map(copies)
      if (!spare.isSound || isOutdated || spare.rows.size === 0) {
        const own = await this.#load(table)
        rows = own.isSound ? own.rows : new Map([...copies, ...own.rows])
        if (rows.size !== this.#trees.get(table)?.rows) throw new DamagedData(`rows of ${table} are lost`)
      }
      for (const [key, content] of rows) changes.push([table, Buffer.from(key, 'latin1'), content])
    }
    return changes
  }

  /** The tables from which to recover the chunks, and the expected number of chunks. */
  async chunkSources(): Promise<{ tables: readonly TableName[]; count: number | undefined }> {
    const segments = await this.#load('segments')
    const live = [...segments.rows.values()].reduce((sum, row) => sum + segmentSizeIn(row).liveChunks, 0)
    const both = ['by-topic', 'by-epoch'] as const
    const sound: (Survey & { table: TableName; count: number })[] = []
    for (const table of both) {
      const survey = await this.#survey(table, () => undefined)
      if (survey.isSound) sound.push({ ...survey, table, count: this.#trees.get(table)!.rows })
    }
    // `by-topic` and `by-epoch` each list every chunk, but even an intact table may be outdated. Prefer one whose row
    // count matches the number of chunks recorded in `segments`, and then the newer one.
    const [best] = sound.sort(
      (a, b) => Number(b.count === live) - Number(a.count === live) || b.txnId - a.txnId,
    )
    if (best !== undefined) return { tables: [best.table], count: best.count }
    return { tables: both, count: segments.isSound ? live : this.#trees.get('by-topic')?.rows }
  }

  /** Yields the table's rows that match their checksums, a few pages at a time. */
  async *rowsOf(table: TableName, onDamage: () => void = () => undefined): AsyncGenerator<Row[]> {
    const tree = this.#trees.get(table)
    if (tree === undefined) return onDamage()
    let rows: Row[] = []
    let pages = 0
    for (const page of this.#file.pagesOf(tree, onDamage)) {
      for (const row of page.rows)
        try {
          rows.push([row.key, unseal(row.key, this.#file.valueOf(row) ?? Buffer.alloc(0))])
        } catch (error) {
          if (!(error instanceof DamagedData)) throw error
          onDamage()
        }
      if (++pages % pagesAtOnce !== 0) continue
      yield rows
      rows = []
      await setImmediate()
    }
    yield rows
  }

  async #survey(table: TableName, onRow: (row: Row) => void): Promise<Survey> {
    let isSound = true
    let previous: Buffer | undefined
    for await (const rows of this.rowsOf(table, () => (isSound = false)))
      for (const row of rows) {
        if (previous !== undefined && previous.compare(row[0]) >= 0) isSound = false
        previous = row[0]
        onRow(row)
      }
    return { isSound, txnId: this.#file.txnIdOf(this.#trees.get(table)?.root) }
  }

  async #load(table: TableName): Promise<Survey & { rows: Map<string, Buffer> }> {
    const rows = new Map<string, Buffer>()
    return {
      ...(await this.#survey(table, ([key, content]) => rows.set(key.toString('latin1'), content))),
      rows,
    }
  }
}
