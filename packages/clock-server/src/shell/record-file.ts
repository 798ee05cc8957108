/**
 * Stores the records of strict clusters in a file beside the clock's own. A damaged file is an error, and is never
 * treated as missing.
 */
import { readFileSync } from 'node:fs'
import { rm, writeFile } from 'node:fs/promises'
import { crc32 } from 'node:zlib'
import type { Check } from '@jwp/protocol'
import { replaceFile } from '@jwp/transport/internal'
import { CeilingFileError } from './ceiling-file.js'
import type { RecordStore, StoredRecord } from './record-keeper.js'

const checksumOf = (record: unknown): number => crc32(JSON.stringify(record))

export class RecordFile<Value> implements RecordStore<Value> {
  #record: Value | undefined
  #failure: Error | undefined

  /**
   * @param onFailure the clock must end, since it does not know what the file holds
   * @throws CeilingFileError
   */
  constructor(
    private readonly path: string,
    shape: Check<Value>,
    private readonly onFailure: (info: string) => void,
  ) {
    try {
      const { record, checksum } = JSON.parse(readFileSync(path, 'utf8')) as Record<string, unknown>
      if (checksum !== checksumOf(record ?? null)) throw new Error('it does not match its checksum')
      this.#record = shape(record, 'the record')
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return
      throw new CeilingFileError(
        'unreadable',
        `cannot use the cluster record ${path}: ${(error as Error).message}. Never restore an older copy: remove it, start the clock, and run "jwp promote"`,
      )
    }
  }

  read(): Promise<StoredRecord<Value>> {
    return this.#failure
      ? Promise.reject(this.#failure)
      : Promise.resolve({ revision: 0, record: this.#record })
  }

  async checkWritable(): Promise<void> {
    const probe = `${this.path}.probe`
    try {
      await writeFile(probe, JSON.stringify({ record: this.#record }), { mode: 0o600 })
      await rm(probe, { force: true })
    } catch (cause) {
      throw new Error(`cannot write the cluster record ${this.path}: ${(cause as Error).message}`, { cause })
    }
  }

  /** The clock holds the file's lock, so nothing has changed since `read`. */
  async write(_ifRevision: number, record: Value): Promise<StoredRecord<Value>> {
    try {
      await replaceFile(this.path, JSON.stringify({ record, checksum: checksumOf(record) }))
      this.#record = record
    } catch (error) {
      this.#failure = new Error(`cannot write the cluster record ${this.path}: ${(error as Error).message}`)
      this.onFailure(this.#failure.message)
    }
    return this.read()
  }
}
