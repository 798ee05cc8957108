/** Reads a history folder of format 1, whose segments are unframed chunks that only its LMDB index can find. */
import { join } from 'node:path'
import type { TopicRecord } from '@jwp/server/core'
import { isSameBatch, type ImportedChunk, type Moment } from '@jwp/server/core/internal'
import { crc32 } from '../../records/checksum.js'
import { DamagedData } from '../../records/record.js'
import { DiskFiles } from '../../history/disk-files.js'
import { isSegment, segmentName } from './conversion-folders.js'
import { checkIndex } from './index-check.js'
import { ChunkIndex } from './chunk-index.js'
import { IndexTables } from './index-tables.js'
import { repairIndex } from './repair-index.js'
import type { StoredChunk } from './rows.js'

export const format = 1

export class OldHistory {
  readonly #index: ChunkIndex

  private constructor(
    readonly files: DiskFiles,
    private readonly tables: IndexTables,
  ) {
    this.#index = new ChunkIndex(tables)
  }

  /** Checks the index in a child process, and repairs it if necessary. @throws DamagedData if that fails */
  static async verify(folder: string, warn: (info: string) => void): Promise<void> {
    const damage = await checkIndex(folder)
    if (damage === undefined) return
    if (!(await repairIndex(folder)) || (await checkIndex(folder)) !== undefined)
      throw new DamagedData(damage)
    warn(
      `the history index in ${join(folder, 'data.mdb')} was corrupt (${damage}) and has been repaired: check the disk`,
    )
  }

  /** Call `verify` first, since a corrupt index can crash this process. @throws DamagedData */
  static async open(folder: string, sync: boolean): Promise<OldHistory> {
    const files = await DiskFiles.open(folder, sync)
    const tables = await IndexTables.open(folder, { sync: false })
    try {
      const history = new OldHistory(files, tables)
      const found = history.#index.fact('format')
      if (found === undefined && [...files.list().keys()].some(isSegment))
        throw new DamagedData('it is empty')
      if ((found ?? format) !== format)
        throw new DamagedData(`its format is ${JSON.stringify(found)}, not ${format}`)
      return history
    } catch (error) {
      await tables.root.close()
      throw error
    }
  }

  get state(): unknown {
    return this.#index.fact('state')
  }

  /** When the state was written. */
  get moment(): Moment | undefined {
    return this.#index.fact('written') as Moment | undefined
  }

  topics(): Iterable<readonly [string, TopicRecord]> {
    return this.#index.topics()
  }

  /** The chunks of each batch, by epoch and in log order. */
  *batches(): Generator<StoredChunk[]> {
    let batch: StoredChunk[] = []
    for (const stored of this.#index.all()) {
      if (batch.length > 0 && !isSameBatch(batch[0]!.chunk, stored.chunk)) {
        yield batch
        batch = []
      }
      batch.push(stored)
    }
    if (batch.length > 0) yield batch
  }

  read(batch: readonly StoredChunk[]): ImportedChunk[] {
    return batch.map(({ chunk, segment, offset, checksum }) => {
      const content = this.files.read(segmentName(segment), offset, chunk.length)
      return [chunk, content.length === chunk.length && crc32(content) === checksum ? content : undefined]
    })
  }

  async close(): Promise<void> {
    this.files.close()
    await this.tables.root.close()
  }
}
